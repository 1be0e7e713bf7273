import { shellWord } from '../base/shell-word.ts';
import { pipfileVersionOf, pyprojectOf } from './python-manifests.ts';
import { firstFile, type Folder } from './recipe.ts';
import { withVariables } from './steps.ts';

/** How the packages of a Python project are installed. */
export type PythonPackages = {
  /** The file that lists them; undefined if there is none. */
  readonly file: string | undefined;
  /** The instruction that installs the installer; '' for pip. */
  readonly tool: string;
  readonly instructions: readonly string[];
  /** The text of the lists, in lower case. */
  readonly listed: string;
};

const run = `RUN --mount=type=cache,target=/root/.cache ${withVariables}`;

/** `dir`: a subdirectory with its slash, whose requirements.txt counts if the top has none. */
export function pythonPackagesOf(folder: Folder, version: string, dir: string = ''): PythonPackages {
  const project = folder.text('pyproject.toml') ?? '';
  const { isOfPoetry, isPackage, dependencies } = pyprojectOf(folder);
  const names = folder.names('.');
  const ofProject = (tool: string, copy: string, command: string): PythonPackages => ({
    file: 'pyproject.toml',
    tool: tool === '' ? '' : pipInstall([tool]),
    instructions: [copy, `${run} ${command}`],
    listed: project.toLowerCase(),
  });
  if (project !== '' && names.includes('uv.lock'))
    return ofProject(
      'uv',
      'COPY pyproject.toml uv.lock ./',
      'uv sync --active --frozen --inexact --no-dev --no-install-project --link-mode copy',
    );
  const file = firstFile(folder, [
    'requirements.txt',
    'requirements/production.txt',
    'requirements/prod.txt',
    'requirements/base.txt',
    `${dir}requirements.txt`,
  ]);
  if (names.includes('poetry.lock') || (file === undefined && isOfPoetry))
    return ofProject(
      'poetry',
      'COPY pyproject.toml poetry.lock* ./',
      'poetry install --only main --no-root',
    );
  if (file !== undefined) return ofRequirements(folder, file);
  if (usesPipfile(folder))
    return {
      ...ofProject(
        'pipenv',
        'COPY Pipfile Pipfile.lock* ./',
        names.includes('Pipfile.lock') ? 'pipenv sync' : 'pipenv install',
      ),
      file: 'Pipfile',
      listed: (folder.text('Pipfile') ?? '').toLowerCase(),
    };
  if (!isPackage) return { file, tool: '', instructions: [], listed: '' };
  // tomllib is new in Python 3.11.
  if (Number(version.split('.')[1]) < 11 || dependencies === 'dynamic')
    return ofProject('', 'COPY . .', 'pip install .');
  const print =
    "import tomllib; print(*tomllib.load(open('pyproject.toml', 'rb'))['project'].get('dependencies', []), sep='\\n')";
  return ofProject(
    '',
    'COPY pyproject.toml ./',
    `python -c "${print}" >/tmp/requirements.txt \\\n    && pip install -r /tmp/requirements.txt`,
  );
}

/** Whether a Pipfile is the project's only list of packages, and not a leftover. */
function usesPipfile(folder: Folder): boolean {
  const names = folder.names('.');
  const { isOfPoetry, dependencies } = pyprojectOf(folder);
  const hasOther =
    names.some((one) => ['requirements.txt', 'requirements', 'uv.lock', 'poetry.lock'].includes(one)) ||
    isOfPoetry ||
    dependencies !== 'none';
  return names.includes('Pipfile') && !hasOther;
}

function ofRequirements(folder: Folder, file: string): PythonPackages {
  const text = folder.text(file) ?? '';
  const dir = file.replace(/[^/]*$/, '');
  const included = [...text.matchAll(/^-r\s*(\S+)/gm)].map(
    ([, path]) => folder.text(`${dir}${path}`) ?? '',
  );
  const needsOthers = /^(?:-[rce]|--(?:requirement|constraint|editable)|\.)|file:/m.test(text);
  return {
    file,
    tool: '',
    instructions: [needsOthers ? 'COPY . .' : `COPY ${file} ${file}`, pipInstall(['-r', file])],
    listed: [text, ...included].join('\n').toLowerCase(),
  };
}

export function pipInstall(words: readonly string[]): string {
  return `${run} pip install ${words.map(shellWord).join(' ')}`;
}

/** The versions of Python 3, with the preferred one first. */
const minors: readonly number[] = [13, 12, 11, 14, 10, 9, 8];

/** The version that the project asks for, such as `3.13`. `minorMax`: the newest that its framework runs on. */
export function pythonVersionOf(folder: Folder, minorMax: number): string {
  const pinned =
    /^\s*(?:c?python-)?(3\.\d+)/m.exec(
      folder.text('.python-version') ?? folder.text('runtime.txt') ?? '',
    ) ??
    /^python +(3\.\d+)/m.exec(folder.text('.tool-versions') ?? '') ??
    (usesPipfile(folder) ? /^(3\.\d+)/.exec(pipfileVersionOf(folder)) : null);
  if (pinned?.[1] !== undefined) return pinned[1];
  const limits = [
    ...pyprojectOf(folder).pythonRange.matchAll(/([<>=~^!]{0,3})\s{0,9}3\.(\d+)(\.[\d*]+)?/g),
  ];
  const allowed = minors.filter((minor) =>
    limits.every(([, operator = '', number, patch]) => {
      if (operator === '<') return minor < Number(number);
      if (operator === '<=') return minor <= Number(number);
      if (operator === '!=') return patch !== '.*' || minor !== Number(number);
      const isLowest = /^[>^]/.test(operator) || (operator === '~=' && patch === undefined);
      return isLowest ? minor >= Number(number) : minor === Number(number);
    }),
  );
  return `3.${allowed.find((one) => one <= minorMax) ?? allowed[0] ?? limits[0]?.[2] ?? 13}`;
}
