using Barnabas.Client;

namespace Barnabas.Compare.Workloads.Outages.Probes;

/// <summary>The probe of Barnabas's client. Thread-safe.</summary>
internal sealed class DotNetProbe() : Probe("dotnet", Metric.DotNetWrites, Metric.DotNetReads)
{
    /// <inheritdoc/>
    protected override Action<int, string> Connect(Endpoint endpoint, string group)
    {
        // An unexpected exception must end the round, or it would count as a pause of the broker.
        RunInBackground(() => ConsumeAsync(endpoint, group).GetAwaiter().GetResult());
        var producer = new Producer<string?, string>(
            new()
            {
                BootstrapServers = endpoint.Servers,
                Security = { UseTls = endpoint.CaFile is not null, CaFile = endpoint.CaFile },
                OnWarning = _ => { },
            }
        );
        return (partition, value) => _ = SendAsync(producer, new(Topic, null, value) { Partition = partition });
    }

    private async Task SendAsync(Producer<string?, string> producer, ProduceRecord<string?, string> record)
    {
        try
        {
            await producer.SendAsync(record);
            Ledger.OnSent(record.Value, isAcknowledged: true);
        }
        catch (BarnabasException)
        {
            Ledger.OnSent(record.Value, isAcknowledged: false);
        }
    }

    private async Task ConsumeAsync(Endpoint endpoint, string group)
    {
        await using var consumer = new Consumer<string?, string>(
            new()
            {
                BootstrapServers = endpoint.Servers,
                Security = { UseTls = endpoint.CaFile is not null, CaFile = endpoint.CaFile },
                GroupId = group,
                OffsetReset = OffsetReset.Earliest,
                OnWarning = _ => { },
            }
        );
        consumer.Subscribe(Topic);
        while (true)
        {
            try
            {
                await foreach (var record in consumer.ReadAsync())
                {
                    Ledger.OnRead(record.Value);
                }
            }
            catch (BarnabasException)
            {
                await Task.Delay(100);
            }
        }
    }
}
