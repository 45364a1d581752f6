using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Mirroring.Source;
using Barnabas.Cluster.Metadata;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring.Synchronizing;

/// <summary>What the steps of one synchronization share. Owned by the mirrors' loop.</summary>
/// <param name="Local">This cluster.</param>
/// <param name="Source">The source cluster.</param>
/// <param name="Config">The mirror's settings at the start.</param>
/// <param name="IsActive">Returns false once this broker is no longer the synchronizer, or the settings have changed.</param>
internal sealed record SyncContext(TargetCluster Local, SourceCluster Source, MirrorConfig Config, Func<bool> IsActive)
{
    public SyncResult Result { get; } = new();

    /// <summary>Runs a step for each item concurrently, and then <paramref name="done"/>.</summary>
    public static void ForEach<T>(IEnumerable<T> items, Action<T, Action> step, Action done) =>
        AsyncSteps.RunConcurrently(items.Select(item => new Action<Action>(next => step(item, next))), done);

    /// <summary>Sets keys of a mirror topic, unless the topic or the synchronizer has changed in the meantime.</summary>
    public void SetConfigs(MirrorTopic topic, IEnumerable<KeyValuePair<string, string?>> values, Action<bool> done)
    {
        if (!IsActive() || !topic.IsCurrent(Local.Image))
        {
            done(false);
            return;
        }

        Local.SetConfigs(new ConfigResource(ConfigKind.Topic, topic.Name), values, error =>
        {
            // A rejection is expected if another request has changed the state first.
            if (topic.IsCurrent(Local.Image))
            {
                Result.AddTopicError(topic.Name, "update", error);
            }

            done(error.IsNone);
        });
    }

    /// <summary>Sets a topic's state to failed.</summary>
    public void Fail(MirrorTopic topic, string reason, Action done) =>
        SetConfigs(
            topic,
            [
                new(MirrorTopicSettings.StateKey, MirrorTopicSettings.FormatState(MirrorState.Failed)),
                new(MirrorTopicSettings.ReasonKey, reason),
            ],
            isSet =>
            {
                if (isSet)
                {
                    Local.Broker.Log.Warn(
                        "mirror",
                        $"The mirror '{Config.Name}' has stopped the topic '{topic.Name}': {reason}. "
                            + "Its records are kept. Promote or resync the topic"
                    );
                }

                done();
            }
        );
}
