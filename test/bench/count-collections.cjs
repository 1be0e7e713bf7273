// Loaded into a daemon with --require: adds a byte to a file for each full garbage collection.
const { appendFileSync } = require('node:fs');
const { constants, PerformanceObserver } = require('node:perf_hooks');
const { isMainThread } = require('node:worker_threads');

if (isMainThread && process.argv.includes('daemon'))
  new PerformanceObserver((list) => {
    for (const { detail } of list.getEntries())
      if (detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR)
        appendFileSync(process.env.COLLECTIONS_FILE, '.');
  }).observe({ entryTypes: ['gc'] });
