// With `--require`, the command seems to run on a Mac, where nothing native of Linux can be loaded.
Object.defineProperty(process, 'platform', { value: 'darwin' });
Object.defineProperty(process, 'arch', { value: 'arm64' });
process.dlopen = (_, file) => {
  throw new Error(`${file} can't be loaded on a Mac`);
};
