// Every screen of the console, as a function that opens it on the data of shop.js.
const open = (path, prepare) => async (page, url) => {
  await page.goto(`${url}/${path}`);
  await page.locator('.notice.pending').waitFor({ state: 'detached' });
  await prepare?.(page);
};

export const screens = {
  overview: open(''),
  topics: open('topics'),
  records: open('records?topic=orders&filter=value.amount > 100 %26%26 value.status == "paid"', async (page) => {
    await page.locator('.records.done').waitFor();
    await page.locator('summary').nth(1).click();
  }),
  record: open('record?topic=orders&partition=0&offset=3'),
  partitions: open('topic?topic=orders'),
  'topic-groups': open('topic-groups?topic=orders'),
  'topic-config': open('topic-config?topic=orders'),
  'topic-acls': open('topic-acls?topic=orders'),
  produce: open('produce?topic=orders&partition=0&offset=3'),
  'delete-topic': open('delete-topic?topic=orders'),
  groups: open('groups'),
  group: open('group?group=nightly-export'),
  reset: open('reset-offsets?group=nightly-export', async (page) => {
    await page.getByRole('button', { name: 'Review' }).click();
    await page.getByRole('button', { name: 'Reset offsets' }).waitFor();
  }),
  cluster: open('cluster'),
  broker: open('broker?broker=2'),
  quorum: open('quorum'),
  reassignments: open('reassignments'),
  transactions: open('transactions'),
  clients: open('clients'),
  users: open('users'),
  acls: open('acls'),
  explain: open('explain?principal=billing&resource=topic:orders'),
  quotas: open('quotas'),
  schedules: open('schedules'),
  schedule: open('schedule?topic=orders.reminders'),
  captures: open('captures'),
  mirrors: open('mirrors'),
  missing: open('topic?topic=ordres'),
};
