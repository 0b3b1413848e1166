// Runs the tests of accidents, repairs and settings on one cluster, which has to continue after each of them.
import './accidents.ts';
import './copies.ts';
import './listed-hosts.ts';
import './in-step.ts';
import './lost-commits.ts';
import './old-primary.ts';
import './own-settings.ts';
import './admitted-hosts.ts';
import './planned-switchover.ts';
