using Barnabas.Base;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Administering;

/// <summary>Waits for a view of the cluster that has certain topics. Owned by the client's loop; any thread awaits it.</summary>
internal sealed class ClusterLook(ClientCore client, IReadOnlyCollection<string> topics, Deadline end)
{
    private readonly TaskCompletionSource<ClusterView> _seen = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile CallFault _lastFault = new(ErrorCode.RequestTimedOut, "no broker has told of topics and leaders in time");

    /// <summary>Completes with the view, or with a fault that lasts.</summary>
    public Task<ClusterView> Seen => _seen.Task;

    /// <summary>Why there is none yet.</summary>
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
            Begin(); // there was no answer, or its question was on its way before it had these topics
            return;
        }

        foreach (var topic in topics)
        {
            client.Metadata.Drop(topic);
        }
    }
}
