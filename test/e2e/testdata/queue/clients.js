// Uses a Redis server with ioredis and BullMQ, both with their default settings. It prints one line for each event:
// its kind, and a number or a message. For each line of input, it runs the script in $SCRIPT.
const readline = require("readline");
const { setTimeout } = require("timers/promises");
const { Queue, Worker } = require("bullmq");
const Redis = require("ioredis");

const url = process.env.REDIS_URL;
const report = (error) => console.log("error", error.message);

// repeat waits for each step, so a command that hangs stops the numbers.
async function repeat(kind, step) {
  for (let number = 0; ; number++) {
    await step(number).then(() => console.log(kind, number), report);
    await setTimeout(50);
  }
}

const redis = new Redis(url).on("error", report);
repeat("written", (number) => redis.sadd("ioredis", number));

const queue = new Queue("jobs", { connection: { url } }).on("error", report);
repeat("queued", (number) => queue.add("count", { number }));
new Worker("jobs", async (job) => console.log("done", job.data.number), { connection: { url } }).on("error", report);

readline.createInterface({ input: process.stdin }).on("line", (seconds) => {
  redis.eval(process.env.SCRIPT, 1, "runs", seconds).then((runs) => console.log("script", runs), report);
});
