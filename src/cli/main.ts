import { setUpOutgoingConnections } from '../os/outbound/set-up.ts';
import { run } from './run.ts';
import { nameProcess } from '../os/process-name.ts';

nameProcess('flotilla');
setUpOutgoingConnections();
void run(process.argv.slice(2)).then((exitCode) => {
  // The output has been written by now, and idle connections don't need to be closed.
  process.exit(exitCode);
});
