using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Controller;
using Barnabas.Messages;

namespace Barnabas.Broker.ControllerClient;

/// <summary>
/// Creates topics that nobody asked for by CreateTopics: those that a client names in a Metadata request, and the broker's own. Any thread;
/// a name that is being created is not asked for again.
/// </summary>
/// <param name="controller">Creates them.</param>
/// <param name="quorum">The metadata.</param>
/// <param name="config">The broker's configuration as it is now.</param>
/// <param name="awaitPartitions">Runs an action on the metadata loop once this broker has its partitions, or after so many milliseconds.</param>
public sealed class AutoTopics(
    ControllerChannel controller, QuorumDriver quorum, Func<BrokerConfig> config, Action<long, Action> awaitPartitions)
{
    private const long WaitMsMax = 5_000;

    // With what waits for them.
    private readonly Dictionary<string, Action<ErrorCode>?> _creating = new(StringComparer.Ordinal);
    private ImmutableHashSet<string> _prepared = [];

    /// <summary>Told on the metadata loop what became of each topic, with the reason where it was not made.</summary>
    public Action<string, ErrorCode, string?>? Tried { get; init; }

    /// <summary>
    /// Runs <paramref name="done"/> once one of the broker's own topics can be used, or could not be made; on any thread, and at once where
    /// that is known.
    /// </summary>
    public void Prepare(string name, Action done)
    {
        if (quorum.Publisher.Image.Topics.Find(name) is null)
        {
            Create([name], done);
        }
        else if (Volatile.Read(ref _prepared).Contains(name))
        {
            done();
        }
        else
        {
            // The metadata has it, and its partitions may be under way.
            awaitPartitions(WaitMsMax, () =>
            {
                ImmutableInterlocked.Update(ref _prepared, (names, added) => names.Add(added), name);
                done();
            });
        }
    }

    /// <summary>
    /// Asks for topics, at least one and none twice; <paramref name="done"/> runs on the metadata loop once each can be written to or could
    /// not be made, and does not wait for ever.
    /// </summary>
    public void Create(IReadOnlyCollection<string> names, Action done)
    {
        var left = names.Count;
        foreach (var name in names)
        {
            Create(name, _ =>
            {
                if (--left == 0)
                {
                    awaitPartitions(WaitMsMax, done);
                }
            });
        }
    }

    /// <summary>
    /// Asks for the topic and returns at once; <paramref name="done"/>, if given, gets what became of it on the metadata loop.
    /// </summary>
    public void Create(string name, Action<ErrorCode>? done = null)
    {
        lock (_creating)
        {
            if (_creating.TryGetValue(name, out var waiting))
            {
                _creating[name] = waiting + done;
                return;
            }

            _creating.Add(name, done);
        }

        var request = new CreateTopicsRequest { Topics = [Describe(name)] };
        controller.Ask<CreateTopicsResponse>(
            request,
            CreateTopicsRequest.HighestVersion,
            WaitMsMax,
            (error, response) =>
            {
                Action<ErrorCode>? waiting;
                lock (_creating)
                {
                    _creating.Remove(name, out waiting);
                }

                Tried?.Invoke(name, response?.Topics[0].ErrorCode ?? error, response?.Topics[0].ErrorMessage);
                waiting?.Invoke(response is null ? error : response.Topics[0].ErrorCode);
            });
    }

    private CreateTopicsRequest.CreatableTopic Describe(string name)
    {
        if (InternalTopics.Find(name) is not { HasCoordinator: true } topic)
        {
            return new CreateTopicsRequest.CreatableTopic { Name = name, NumPartitions = -1, ReplicationFactor = -1 };
        }

        // The voters of a combined node are brokers too, although they may not have registered yet.
        var settings = config();
        var brokerCount = Math.Max(quorum.Publisher.Image.Brokers.Count, settings.HasController ? settings.Controllers.Count + 1 : 1);
        return InternalTopicSettings.Describe(settings, topic, brokerCount);
    }
}
