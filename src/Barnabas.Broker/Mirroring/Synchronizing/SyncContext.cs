using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Mirroring.Source;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring.Synchronizing;

/// <summary>What the steps of one synchronization share. Owned by the mirrors' loop.</summary>
/// <param name="Local">This cluster.</param>
/// <param name="Source">The source cluster.</param>
/// <param name="Config">The mirror's settings at the start.</param>
/// <param name="IsActive">Returns false once this broker may no longer be the synchronizer, or the settings have changed.</param>
internal sealed record SyncContext(TargetCluster Local, SourceCluster Source, MirrorConfig Config, Func<bool> IsActive)
{
    public SyncResult Result { get; } = new();

    /// <summary>Sends a request to a source broker. If there is no response, records the reason and returns null.</summary>
    public async Procedure<TResponse?> SendAsync<TResponse>(
        HostAndPort address,
        IMessage request,
        short minVersion = 0,
        short maxVersion = short.MaxValue,
        bool isOptional = false
    )
        where TResponse : class, IMessage<TResponse>
    {
        var (response, error) = await Source.SendAsync<TResponse>(address, request, Local.Loop, minVersion, maxVersion, isOptional);
        Result.AddError(error);
        return response;
    }

    /// <summary>Sets keys of a mirror topic. Returns false if that fails, or the topic or the synchronizer has changed.</summary>
    public async Procedure<bool> SetConfigsAsync(MirrorTopic topic, IEnumerable<KeyValuePair<string, string?>> values)
    {
        if (!IsActive() || !topic.IsCurrent(Local.Image))
        {
            return false;
        }

        var error = await Local.SetConfigsAsync(new ConfigResource(ConfigKind.Topic, topic.Name), values);

        // A rejection is expected if another request has changed the state first.
        if (topic.IsCurrent(Local.Image))
        {
            Result.AddTopicError(topic.Name, "update", error);
        }

        return error.IsNone;
    }

    /// <summary>Sets a topic's state to failed.</summary>
    public async Procedure FailAsync(MirrorTopic topic, string reason)
    {
        var state = MirrorTopicSettings.FormatState(MirrorState.Failed);
        if (await SetConfigsAsync(topic, [new(MirrorTopicSettings.StateKey, state), new(MirrorTopicSettings.ReasonKey, reason)]))
        {
            Local.Broker.Log.Warn(
                "mirror",
                $"The mirror '{Config.Name}' has stopped the topic '{topic.Name}': {reason}. "
                    + "Its records are kept. Promote or resync the topic"
            );
        }
    }
}
