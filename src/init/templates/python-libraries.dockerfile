# A package that was compiled here may need libraries that the slim image lacks.
RUN mkdir /libraries && for file in $(find /opt/venv -name '*.so' -exec ldd {} + 2>/dev/null \
    | grep -oE ' (/usr)?/lib/[^ ]+' | sort -u); do cp -L "$file" /libraries; done
