// Measures producers and consumers against a broker that runs: rate, and processor time of this process, for each client and size of
// record.   dotnet run -c Release --project bench/Barnabas.Client.Bench -- 127.0.0.1:9092 [seconds] [clients] [sizes] [codec]
using System.Diagnostics;
using System.Globalization;
using Barnabas.Client.Bench;

var broker = args.ElementAtOrDefault(0) ?? "127.0.0.1:9092";
var seconds = double.Parse(args.ElementAtOrDefault(1) ?? "3", CultureInfo.InvariantCulture);
var clients = (args.ElementAtOrDefault(2) ?? "barnabas,confluent").Split(',');
var sizes = (args.ElementAtOrDefault(3) ?? "100,1000").Split(',').Select(int.Parse).ToArray();
var codec = args.ElementAtOrDefault(4) ?? "none";

const int ConcurrentCallers = 64;
const long ReadBytes = 300_000_000;
Console.WriteLine($"client      bytes  records/s     MB/s  CPU s/GB  awaited/s  by {ConcurrentCallers} callers/s");
foreach (var size in sizes)
{
    foreach (var client in clients)
    {
        await using IBenchProducer subject =
            client == "confluent" ? new ConfluentBenchProducer(broker, codec) : new BarnabasBenchProducer(broker, codec);
        var topic = $"bench-{client}-{size}";
        await subject.SendAsync(topic, new byte[size]);
        await Run(subject, topic, size, seconds / 3);
        var (rate, cpu) = await Run(subject, topic, size, seconds);
        var awaited = await MeasureAwaitedSends(subject, topic, size, seconds / 3);
        var concurrent = await Task.WhenAll(
            Enumerable.Range(0, ConcurrentCallers).Select(_ => Task.Run(() => MeasureAwaitedSends(subject, topic, size, seconds / 3)))
        );
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{client, -10}{size, 7}{rate, 11:N0}{rate * size / 1e6, 9:N1}{cpu, 10:N2}{awaited, 11:N0}{concurrent.Sum(), 18:N0}"
            )
        );
    }
}

Console.WriteLine("\nreader      bytes  records/s     MB/s  CPU s/GB");
foreach (var size in sizes)
{
    var (topic, count) = ($"bench-read-{size}", (int)(ReadBytes / size));
    await using (var writer = new BarnabasBenchProducer(broker, codec))
    {
        var value = new byte[size];
        Random.Shared.NextBytes(value);
        for (var i = 0; i < count; i++)
        {
            writer.Send(topic, value);
        }

        await writer.FlushAsync();
    }

    foreach (var client in clients)
    {
        Func<string, string, int, Task> read = client == "confluent" ? Readers.WithConfluent : Readers.WithBarnabas;
        await read(broker, topic, count / 10);
        var (cpu, watch) = (Environment.CpuUsage.TotalTime, Stopwatch.StartNew());
        await read(broker, topic, count);
        var (rate, used) = (count / watch.Elapsed.TotalSeconds, Environment.CpuUsage.TotalTime - cpu);
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{client, -10}{size, 7}{rate, 11:N0}{rate * size / 1e6, 9:N1}{used.TotalSeconds / (ReadBytes / 1e9), 10:N2}"
            )
        );
    }
}

static async Task<(double Rate, double CpuPerGb)> Run(IBenchProducer subject, string topic, int size, double seconds)
{
    var value = new byte[size];
    Random.Shared.NextBytes(value);
    var process = Process.GetCurrentProcess();
    var cpu = process.TotalProcessorTime;
    var watch = Stopwatch.StartNew();
    long sent = 0;
    while (watch.Elapsed.TotalSeconds < seconds)
    {
        for (var i = 0; i < 1000; i++, sent++)
        {
            subject.Send(topic, value);
        }
    }

    await subject.FlushAsync();
    var elapsed = watch.Elapsed.TotalSeconds;
    process.Refresh();
    return (sent / elapsed, (process.TotalProcessorTime - cpu).TotalSeconds / (sent * (double)size / 1e9));
}

static async Task<double> MeasureAwaitedSends(IBenchProducer subject, string topic, int size, double seconds)
{
    var value = new byte[size];
    var watch = Stopwatch.StartNew();
    long sent = 0;
    for (; watch.Elapsed.TotalSeconds < seconds; sent++)
    {
        await subject.SendAsync(topic, value);
    }

    return sent / watch.Elapsed.TotalSeconds;
}
