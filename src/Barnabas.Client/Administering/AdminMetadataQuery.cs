using Barnabas.Base;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Administering;

/// <summary>Waits for metadata that covers a set of topics. Owned by the client's loop; any thread may await the result.</summary>
internal sealed class AdminMetadataQuery(ClientCore client, IReadOnlyCollection<string> topics, Deadline deadline)
{
    private readonly TaskCompletionSource<ClusterView> _result = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile CallFailure _lastFailure = new(ErrorCode.RequestTimedOut, "timed out waiting for metadata from a broker");

    /// <summary>Completes with the metadata, or with a permanent failure.</summary>
    public Task<ClusterView> Result => _result.Task;

    /// <summary>The reason why no metadata has arrived yet.</summary>
    public CallFailure LastFailure => _lastFailure;

    public void Begin()
    {
        var metadata = client.Metadata;
        if (client.DisposedFailure is { } closed)
        {
            _result.SetException(new BarnabasException(closed));
            return;
        }

        if (
            topics.Count == 0
            && metadata.LastFailure is null
            && metadata.LastRefreshUs > client.Loop.NowUs - (client.Settings.MaxBackoffMs * 1000L)
        )
        {
            _result.SetResult(metadata.View);
            return;
        }

        foreach (var topic in topics)
        {
            metadata.AddTopic(topic);
        }

        metadata.OnNextRefresh(OnRefreshed);
        metadata.Refresh();
    }

    private void OnRefreshed(CallFailure? failure)
    {
        var view = client.Metadata.View;
        _lastFailure = failure ?? _lastFailure;
        if (failure is null && topics.All(view.Topics.ContainsKey))
        {
            _result.SetResult(view);
        }
        else if (failure?.Error.IsRetriable() == false || deadline.RemainingMs <= 1)
        {
            _result.SetException(new BarnabasException(_lastFailure));
        }
        else
        {
            Begin(); // The refresh failed, or was sent before these topics were added.
            return;
        }

        foreach (var topic in topics)
        {
            client.Metadata.RemoveTopic(topic);
        }
    }
}
