using Confluent.Kafka;

namespace Barnabas.Conformance.Histories.Mixed.Clients;

/// <summary>
/// Runs the calls of a librdkafka client, and abandons the client like a crashed one if a call hangs. Owned by one thread.
/// </summary>
/// <remarks>
/// A consumer's threads can deadlock when it drops a broker: https://github.com/confluentinc/librdkafka/issues/5476. A producer ignores the
/// timeout of SendOffsetsToTransaction if its group coordinator has been missing from the metadata: issues 5511 and 5456.
/// </remarks>
internal sealed class RdkafkaHandle(IDisposable client, RunMonitor monitor) : IDisposable
{
    private Task? _hungCall;

    public bool IsAbandoned => _hungCall is not null;

    /// <summary>Runs a call that no broker can prolong, because it is local or has a timeout.</summary>
    public void Call(string name, Action call)
    {
        if (!TryCall(name, call))
        {
            throw new KafkaException(new Error(ErrorCode.Local_TimedOut, $"the {name} call has hung"));
        }
    }

    /// <summary>Frees the client as soon as no call uses it.</summary>
    public void Dispose()
    {
        if (_hungCall is null)
        {
            _ = TryCall(nameof(Dispose), client.Dispose);
        }
        else
        {
            _ = _hungCall.ContinueWith(_ => client.Dispose(), TaskScheduler.Default);
        }
    }

    private bool TryCall(string name, Action call)
    {
        var task = Task.Factory.StartNew(call, TaskCreationOptions.LongRunning);
        if (Task.WaitAny([task], 2 * RdkafkaSettings.CallTimeout) < 0)
        {
            _hungCall = task;
            monitor.Count($"hung {name} call of librdkafka");
            return false;
        }

        task.GetAwaiter().GetResult();
        return true;
    }
}
