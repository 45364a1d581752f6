using Barnabas.Base;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Administering;

/// <summary>Waits for metadata that covers a set of topics. Owned by the client's loop; any thread may await the result.</summary>
internal sealed class ClusterLook(ClientCore client, IReadOnlyCollection<string> topics, Deadline end)
{
    private readonly TaskCompletionSource<ClusterView> _seen = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile CallFault _lastFault = new(ErrorCode.RequestTimedOut, "timed out waiting for metadata from a broker");

    /// <summary>Completes with the metadata, or with a permanent failure.</summary>
    public Task<ClusterView> Seen => _seen.Task;

    /// <summary>The reason why no metadata has arrived yet.</summary>
    public CallFault LastFault => _lastFault;

    public void Begin()
    {
        var metadata = client.Metadata;
        if (client.End is { } over)
        {
            _seen.SetException(new BarnabasException(over));
            return;
        }

        if (topics.Count == 0 && metadata.LastFault is null && metadata.LastEndUs > client.Loop.NowUs - (client.Settings.MaxBackoffMs * 1000L))
        {
            _seen.SetResult(metadata.View);
            return;
        }

        foreach (var topic in topics)
        {
            metadata.Use(topic);
        }

        metadata.WhenNext(Told);
        metadata.Refresh();
    }

    private void Told(CallFault? fault)
    {
        var view = client.Metadata.View;
        _lastFault = fault ?? _lastFault;
        if (fault is null && topics.All(view.Topics.ContainsKey))
        {
            _seen.SetResult(view);
        }
        else if (fault?.Error.IsRetriable() == false || end.LeftMs <= 1)
        {
            _seen.SetException(new BarnabasException(_lastFault));
        }
        else
        {
            Begin(); // The refresh failed, or was sent before these topics were added.
            return;
        }

        foreach (var topic in topics)
        {
            client.Metadata.Drop(topic);
        }
    }
}
