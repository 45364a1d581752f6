using System.Collections.Concurrent;
using Barnabas.Client.Consuming;
using Barnabas.Client.Consuming.Membership;

namespace Barnabas.Client.Tests.Support;

/// <summary>A consumer that reads in a background task. Owned by its test.</summary>
internal sealed class Reader : IAsyncDisposable
{
    private readonly Func<ConsumeRecord<string, string>, ValueTask> _handle;

    /// <summary>Starts reading. Handled values are added to <see cref="Handled"/>.</summary>
    public Reader(Consumer<string, string> consumer, Func<ConsumeRecord<string, string>, ValueTask>? handle = null)
    {
        Consumer = consumer;
        _handle = handle ?? (_ => default);
        Loop = Task.Run(ReadAsync);
    }

    public Consumer<string, string> Consumer { get; }

    /// <summary>The handled values, in order of completion.</summary>
    public ConcurrentQueue<string> Handled { get; } = new();

    /// <summary>Completes when the consumer is disposed, or fails with the loop's exception.</summary>
    public Task Loop { get; }

    /// <summary>Returns the settings of a group member that starts at the earliest offset.</summary>
    public static ConsumerSettings Member(
        string group,
        bool usesConsumerProtocol = false,
        Func<MemberSettings, MemberSettings>? change = null
    )
    {
        var member = new MemberSettings { GroupId = group, HeartbeatIntervalMs = 100 };
        return new ConsumerSettings
        {
            Reset = OffsetReset.Earliest,
            UsesConsumerProtocol = usesConsumerProtocol,
            Member = change is null ? member : change(member),
        };
    }

    /// <summary>Reads this many records and then breaks out of the loop.</summary>
    public static async Task<List<string>> Take(Consumer<string, string> consumer, int count)
    {
        var values = new List<string>();
        await foreach (var record in consumer.ReadAsync())
        {
            values.Add(record.Value);
            if (values.Count == count)
            {
                break;
            }
        }

        return values;
    }

    public ValueTask DisposeAsync() => Consumer.DisposeAsync();

    private async Task ReadAsync()
    {
        await foreach (var record in Consumer.ReadAsync())
        {
            await _handle(record);
            Handled.Enqueue(record.Value);
        }
    }
}
