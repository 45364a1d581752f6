using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Reassigning;
using Barnabas.Operations.Text;

namespace Barnabas.Operations.Diagnosis;

/// <summary>Finds replication throttles without a move. They slow down every replica that has to catch up. Stateless.</summary>
internal static class ThrottleDiagnosis
{
    public const string About = "throttles";

    private static readonly ShellCommand RemoveMarked = new ShellCommand("cluster reassign").WithFlag("--wait");

    public static async Task<List<Finding>> RunAsync(Admin admin, ClusterSnapshot cluster, CancellationToken cancellationToken)
    {
        var moving = PartitionMove.FindRunning(cluster).Select(move => move.Partition).ToHashSet();
        var lists = await new MoveThrottle(admin)
            .ReadReplicasAsync(cluster.Topics.Select(topic => topic.Name), cancellationToken)
            .ConfigureAwait(false);
        var findings = new List<Finding>();

        // A tool keeps the entries of a topic until the last move of that topic has completed.
        var movingTopics = moving.Select(partition => partition.Topic).ToHashSet();
        var idle = lists.Where(list => list.Value.Count > 0 && !movingTopics.Contains(list.Key.Topic));
        foreach (var topic in idle.GroupBy(list => list.Key.Topic))
        {
            var isMarked = topic.All(list =>
                list.Value.All(item => MoveThrottle.IsMarked(item.Split(':')[0]) || list.Value.Contains($"0{item}"))
            );
            var remedy = isMarked ? RemoveMarked : new("config unset", ["topic", topic.Key, .. topic.Select(list => list.Key.Key)]);
            findings.Add(
                new(
                    About,
                    $"{topic.Key} has throttled replicas but no move, which slows down the recovery of replicas: "
                        + $"remove the throttle with {remedy}"
                )
            );
        }

        if (moving.Count > 0)
        {
            return findings;
        }

        // A rate alone throttles nothing, so an operator may keep one for future moves.
        var hasReplicas = findings.Count > 0;
        foreach (var broker in cluster.LiveBrokers.Order().Select(ConfigResource.Broker).Append(ConfigResource.AllBrokers))
        {
            var isDefault = broker == ConfigResource.AllBrokers;
            var source = isDefault ? ConfigSource.AllBrokers : ConfigSource.Broker;
            var rates = (await admin.Configs.DescribeAsync(broker, cancellationToken).ConfigureAwait(false))
                .SelectMany(entry => entry.Synonyms)
                .Where(each => each.Source == source && MoveThrottle.RateKeys.Contains(each.Name))
                .DistinctBy(each => each.Name)
                .ToList();
            if (rates.Count > 0)
            {
                var name = isDefault ? "all" : broker.Name;
                var isMarked = !isDefault && rates.TrueForAll(rate => MoveThrottle.IsMarked(rate.Value ?? ""));
                var remedy = isMarked ? RemoveMarked : new("config unset", ["broker", name, .. rates.Select(rate => rate.Name)]);
                var settings = string.Join(" and ", rates.Select(rate => $"{rate.Name}={rate.Value}"));
                findings.Add(
                    new(
                        About,
                        $"{(isDefault ? "every broker" : $"broker {name}")} has {settings} but no move: remove the throttle with {remedy}",
                        IsProblem: isMarked || hasReplicas
                    )
                );
            }
        }

        return findings;
    }
}
