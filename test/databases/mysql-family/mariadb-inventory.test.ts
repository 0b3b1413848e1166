// The inventory of `add-service mariadb` on a real server.
import { testInventory } from './inventory-story.ts';
import { MARIADB } from './server-kind.ts';

testInventory(MARIADB);
