// Runs an embedded broker for WineTests until standard input ends. The arguments are the data directory and KEY=VALUE settings.
using Barnabas.Broker;

await using var broker = await EmbeddedBroker.StartAsync(
    new()
    {
        DataDirectory = args[0],
        Config = args[1..].Select(setting => setting.Split('=', 2)).ToDictionary(pair => pair[0], pair => pair[1]),
        LogOutput = Console.OpenStandardError(),
    }
);
Console.WriteLine($"ready on {broker.BootstrapServers}");
await Console.In.ReadToEndAsync();
