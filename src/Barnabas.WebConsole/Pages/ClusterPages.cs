using Barnabas.Base.Text;
using Barnabas.Client.Administering;
using Barnabas.Operations.Diagnosis;
using Barnabas.Operations.Reassigning;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>The tabs of the cluster: nodes, quorum, reassignments and transactions. Stateless.</summary>
internal static class ClusterPages
{
    private static readonly (string Page, string Label)[] Tabs =
    [
        ("cluster", "Nodes"),
        ("quorum", "Quorum"),
        ("reassignments", "Reassignments"),
        ("transactions", "Transactions"),
    ];

    public static async Task<Page> CreateNodesAsync(Visit visit)
    {
        var quorumTask = visit.ReadQuorumAsync();
        var cluster = await ReadSnapshotAsync(visit, Task.FromResult<IReadOnlyList<Reassignment>?>([]));
        var (_, quorum, nodes) = ClusterOverview.Create(cluster, await quorumTask);
        var partitions = (await visit.MarkAddingAsync(cluster.Topics)).SelectMany(topic => topic.Partitions).ToList();

        // Only an active controller records failures, so without one the brokers keep reporting the last healthy state.
        var isCurrent = quorum is not null || visit.WasDenied;
        var up = nodes.Count(node => node.Load is not null && FormatState(node).Tone != Tone.Danger);
        var tiles = new Tiles(
            new("Brokers up", $"{up} of {cluster.BrokerIds.Count}"),
            new("Active controller", quorum?.Leader is { } leader ? $"Node {leader}" : null),
            new("Partitions", Figures.Count(partitions.Count), $"{Figures.Count(partitions.Sum(each => each.Replicas.Count))} replicas"),
            new("Under-replicated", Figures.Count(isCurrent ? partitions.Count(each => each.IsUnderReplicated) : null)),
            new("Offline", Figures.Count(isCurrent ? partitions.Count(each => each.Leader is null) : null))
        );
        var listing = new Listing<NodeOverview>(
            visit,
            "nodes",
            nodes.OrderBy(node => node.Rack, StringComparer.Ordinal),
            node => $"{node.Id} {node.Rack} {node.Address}",
            new(
                "Node",
                node => (node.Load is null ? $"Controller {node.Id}" : Links.Broker(node.Id)) with { Detail = node.Address },
                node => node.Id
            ),
            new("State", FormatState, node => node.State),
            new("Rack", node => node.Rack ?? Cell.None, node => node.Rack),
            new("Roles", node => node.Roles.Replace(",", ", ", StringComparison.Ordinal) + (node.Id == quorum?.Leader ? " (active)" : "")),
            new(Column.Number("Leaders"), node => Figures.Count(node.Load?.Leaders) ?? Cell.None, node => node.Load?.Leaders),
            new(Column.Number("Replicas"), node => Figures.Count(node.Load?.Replicas) ?? Cell.None, node => node.Load?.Replicas),
            new(Column.Number("Size"), node => node.Load is null ? Cell.None : Figures.Bytes(GetSize(node)), node => GetSize(node)),
            new("Disk", node => node.Load is null ? Cell.None : StateCells.DiskUsage(GetDirs(node)), node => node.FreeBytes)
        );
        return Create("cluster", [tiles, listing.ToGrid(new("cluster", "No broker is registered."))]) with
        {
            Actions = [Link.Change("Elect preferred leaders", "elect-leaders")],
        };

        List<LogDirInfo> GetDirs(NodeOverview node) => [.. cluster.LogDirs.Where(dir => dir.Broker == node.Id)];

        long? GetSize(NodeOverview node) =>
            GetDirs(node) is { Count: > 0 } dirs ? dirs.Sum(dir => dir.Replicas.Sum(each => each.SizeBytes)) : null;

        // A live broker also reports no directory to a principal that may not describe the cluster.
        Cell FormatState(NodeOverview node) =>
            (node.State == "unreachable" && cluster.LogDirs.Count == 0 && !visit.IsWaiting ? "up" : node.State) switch
            {
                "up" => Cell.Badge("up", Tone.Good),
                "cordoned" or "disk offline" => Cell.Badge(node.State, Tone.Warning),
                var other => Cell.Badge(other, Tone.Danger),
            };
    }

    public static async Task<Page> CreateQuorumAsync(Visit visit)
    {
        var features = visit.ReadAsync(new("the feature levels", ClusterReads.DescribeCluster), visit.Admin.Cluster.ListFeaturesAsync);
        var quorum = await visit.ReadQuorumAsync();
        return Create(
            "quorum",
            [
                quorum is null
                    ? null
                    : new Tiles(
                        new("Leader", quorum.Leader is { } leader ? $"Node {leader}" : Cell.None, $"epoch {quorum.LeaderEpoch}"),
                        new(
                            "Voters available",
                            $"{quorum.Voters.Count(quorum.IsAvailable)} of {quorum.Voters.Count}",
                            quorum.IsStatic ? "static quorum" : "dynamic quorum"
                        ),
                        new("High watermark", Figures.Exact(quorum.HighWatermark), "of the metadata log")
                    ),
                quorum is null ? null : ListQuorum(quorum),
                await features is not { } levels
                    ? null
                    : new Grid(
                        "Features",
                        ["Feature", Column.Number("Level"), Column.Number("Supported")],
                        [.. levels.Select(Cell[] (each) => [Cell.Code(each.Name), $"{each.Level}", $"{each.MinLevel} to {each.MaxLevel}"])]
                    ),
            ]
        );
    }

    public static async Task<Page> CreateReassignmentsAsync(Visit visit)
    {
        var running = visit.ReadReassignmentsAsync();
        var cluster = await ReadSnapshotAsync(visit, running);
        var moves = PartitionMove.FindRunning(cluster);
        var listing = new Listing<PartitionMove>(
            visit,
            "reassignments",
            moves,
            move => $"{move.Partition}",
            new("Topic", move => Links.Topic(move.Partition.Topic), move => move.Partition.Topic),
            new(Column.Number("Partition"), move => $"{move.Partition.Partition}"),
            new("From", move => string.Join(", ", move.From)),
            new("To", move => new Cell(string.Join(", ", move.To))
            {
                Detail = move.LogDirs.Count == 0 ? null : Figures.List(move.LogDirs.Values),
            }),
            new("Progress", move =>
                move.BytesToCopy == 0
                    ? Cell.None
                    : new Cell($"{Figures.Bytes(cluster.Replicas.GetCopiedBytes(move))} of {Figures.Bytes(move.BytesToCopy)}")
                    {
                        Fraction = (double)cluster.Replicas.GetCopiedBytes(move) / move.BytesToCopy,
                    }
            )
        );
        var empty = new EmptyState("cluster", "No partition is moving. This command shows a plan that evens out the brokers:")
        {
            Command = visit.Format(new("cluster rebalance")),
        };
        return Create("reassignments", [await running is null ? null : listing.ToGrid(empty)]) with
        {
            Actions = moves.Count == 0 ? [] : [Link.Change("Cancel all", "cancel-reassignments", Tone.Danger)],
            Command = visit.Format(new("cluster reassign")),
            RefreshSeconds = moves.Count > 0 ? 2 : 5,
        };
    }

    public static async Task<Page> CreateTransactionsAsync(Visit visit)
    {
        var transactions = visit.Visitor.Operator.Transactions;
        var open = await visit.ReadAsync(new("the transactions", "Describe on the transactional IDs"), async token =>
            await transactions.DescribeExistingAsync(
                (await transactions.ListAsync(token)).Where(each => each.IsOpen).Select(each => each.Id),
                token
            )
        );
        return Create(
            "transactions",
            [
                open is null
                    ? null
                    : new Listing<TransactionInfo>(
                        visit,
                        "open transactions",
                        open.Where(each => each.Started is not null).OrderBy(each => each.Started),
                        each => each.Id,
                        new(
                            "Transactional ID",
                            each => new Cell(each.Id) { Detail = $"producer {each.ProducerId}, epoch {each.ProducerEpoch}" },
                            each => each.Id
                        ),
                        new("State", each => Cell.Badge($"{each.State}", Tone.Accent)),
                        new("Partitions", each => StateCells.Partitions(each.Partitions)),
                        new(Column.Number("Started"), each => Figures.Age(each.Started), each => each.Started),
                        new(Column.Number("Timeout"), each => Figures.Duration(each.Timeout.TotalSeconds)),
                        new(Column.Actions, each =>
                            Cell.From([Link.Change("Abort", Links.To("abort-transaction", ("transaction", each.Id)), Tone.Danger)])
                        )
                    ).ToGrid(new("check", "No transaction that you may describe is open.")),
            ]
        );
    }

    private static Page Create(string tab, IReadOnlyList<Block?> blocks) =>
        new("Cluster", blocks) { Tabs = [.. Tabs.Select(each => new Link(each.Label, each.Page) { IsCurrent = each.Page == tab })] };

    private static async Task<ClusterSnapshot> ReadSnapshotAsync(Visit visit, Task<IReadOnlyList<Reassignment>?> reassignments)
    {
        var brokers = visit.RequireBrokersAsync();
        var topics = visit.RequireTopicsAsync();
        var dirs = visit.ReadLogDirsAsync();
        await Task.WhenAll(brokers, topics, dirs, reassignments);
        return new ClusterSnapshot(brokers.Result, topics.Result, dirs.Result, reassignments.Result ?? []);
    }

    private static Grid ListQuorum(QuorumInfo quorum) =>
        new(
            "Replicas of the metadata log",
            ["Node", "Role", "State", Column.Number("Log end"), Column.Number("Lag"), Column.Number("Last fetch")],
            [
                .. quorum
                    .Voters.OrderBy(node => node.Id)
                    .Concat(quorum.Observers.OrderBy(node => node.Id))
                    .Select(
                        Cell[] (node) =>
                            [
                                new Cell($"Node {node.Id}") { Detail = quorum.Endpoints[node.Id].FirstOrDefault()?.Url },
                                quorum.IsLeader(node) ? Cell.Badge("leader", Tone.Accent)
                                : quorum.Voters.Contains(node) ? "voter"
                                : "observer",
                                quorum.IsAvailable(node) ? Cell.Badge("available", Tone.Good) : Cell.Badge("unavailable", Tone.Danger),
                                Figures.Exact(node.LogEnd >= 0 ? node.LogEnd : null),
                                node.LogEnd >= 0 ? Plural.Format(quorum.GetLag(node), "record") : null,
                                quorum.IsLeader(node) ? Cell.None
                                : quorum.GetFetchAge(node) is { } age ? $"{Figures.Duration(age.TotalSeconds)} ago"
                                : null,
                            ]
                    ),
            ]
        );
}
