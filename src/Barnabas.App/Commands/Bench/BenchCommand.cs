using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.ProduceConsume;
using Barnabas.App.Output;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.App.Commands.Bench;

/// <summary><c>barnabas bench</c>: measures a cluster with a temporary topic. Stateless.</summary>
internal static class BenchCommand
{
    private const int MaxSeconds = 3600,
        MinSizeBytes = sizeof(long),
        MaxSizeBytes = 1_000_000;

    public static Command CreateCommand()
    {
        var seconds = new Option<int>("--seconds")
        {
            Description = "The maximum duration of each step, in seconds",
            HelpName = "N",
            DefaultValueFactory = _ => 5,
        };
        var size = new Option<int>("--size")
        {
            Description = "The size of each record's value, in bytes",
            HelpName = "BYTES",
            DefaultValueFactory = _ => 1000,
        };
        var partitions = AdminCommand.CreatePartitionsOption();
        var replicas = AdminCommand.CreateReplicasOption();
        var format = AdminCommand.CreateFormatOption();
        return AdminCommand.Create(
            "bench",
            "Measure throughput and latency with a temporary topic",
            [seconds, size, partitions, replicas, format],
            async (admin, parsed, cancellationToken) =>
            {
                var limit = parsed.GetValue(seconds);
                var sizeBytes = parsed.GetValue(size);
                if (limit is < 1 or > MaxSeconds || sizeBytes is < MinSizeBytes or > MaxSizeBytes)
                {
                    throw new ArgumentException(
                        $"--seconds must be from 1 to {MaxSeconds}, and --size from {MinSizeBytes} to {MaxSizeBytes}"
                    );
                }

                if (
                    ConnectionOptions
                        .Shared.GetSettings(parsed)
                        .ArgumentKeys.FirstOrDefault(key =>
                            ConsumeCommand.GroupKeys.Contains(key)
                            || key is "group.id" or "enable.auto.commit" or "auto.offset.reset" or "transactional.id"
                        ) is
                    { } unused
                )
                {
                    throw new ArgumentException($"-X {unused} has no effect: bench reads its whole topic, without groups or transactions");
                }

                var topic = new NewTopic($"barnabas-bench-{Guid.NewGuid():N}", parsed.GetValue(partitions), parsed.GetValue(replicas));
                var producerOptions = await ConnectionOptions
                    .Shared.ReadAsync<ProducerOptions>(parsed, cancellationToken)
                    .ConfigureAwait(false);
                var consumerOptions = await ConnectionOptions
                    .Shared.ReadAsync<ConsumerOptions>(parsed, cancellationToken)
                    .ConfigureAwait(false);
                producerOptions.TransactionalId = null;
                await admin.Topics.CreateAsync(topic, cancellationToken).ConfigureAwait(false);
                try
                {
                    var table = new Table("step", "records", "per s", "mib per s", "p50 ms", "p99 ms", "p999 ms", "max ms");
                    await new ClusterBenchmark(topic.Name, producerOptions, consumerOptions, TimeSpan.FromSeconds(limit), sizeBytes, table)
                        .RunAsync(admin, cancellationToken)
                        .ConfigureAwait(false);
                    AdminCommand.Print(table, parsed.GetValue(format));
                }
                finally
                {
                    await admin.Topics.DeleteAsync(topic.Name, CancellationToken.None).ConfigureAwait(false);
                }
            },
            ClientKinds.Producer | ClientKinds.Consumer
        );
    }
}
