// The inventory of `add-service mysql` on a real server.
import { testInventory } from './inventory-story.ts';
import { MYSQL } from './server-kind.ts';

testInventory(MYSQL);
