using Barnabas.Operations.ReplicaBalancing;

namespace Barnabas.Client.Tests.Operations;

/// <summary>
/// Computes the most even replica counts that the racks allow, and the fewest moves that any plan needs to reach them. It shares no code
/// with the planner, and solves the textbook flow network: source, partition, rack of the partition, broker, sink. Used by one caller.
/// </summary>
internal sealed class MinimumMoves
{
    // A unit of flow is a replica. The costs rank the spread over racks above even counts, and even counts above moves.
    private const long CountCost = 10_000,
        RackCost = 1_000_000_000;
    private const int Source = 0,
        Sink = 1,
        FirstBroker = 2;

    private readonly List<(int To, long Cost)> _edges = [];
    private readonly List<bool> _isOpen = [];
    private readonly List<List<int>> _outgoing = [];

    public static (int[] SortedCounts, int Moves) Solve(IReadOnlyList<PlannedBroker> brokers, IReadOnlyList<PlannedPartition> partitions)
    {
        var network = new MinimumMoves();
        Enumerable.Range(0, FirstBroker + brokers.Count).ToList().ForEach(_ => network.AddNode());
        var (moves, counts) = (new List<int>(), new List<(int Broker, int Edge)>());
        foreach (var partition in partitions)
        {
            var node = network.AddNode();
            Enumerable.Range(0, partition.ReplicationFactor).ToList().ForEach(_ => network.AddEdge(Source, node, 0));
            foreach (var rack in brokers.Index().GroupBy(each => each.Item.Rack))
            {
                var rackNode = network.AddNode();
                foreach (var (position, (index, broker)) in rack.Index())
                {
                    var isMove = !partition.Replicas.Contains(broker.Id);
                    network.AddEdge(node, rackNode, position * RackCost);
                    var edge = network.AddEdge(rackNode, FirstBroker + index, isMove ? 1 : 0);
                    moves.AddRange(isMove ? [edge] : []);
                }
            }
        }

        foreach (var (broker, count) in brokers.SelectMany(_ => partitions.Index(), (broker, each) => (broker, each.Index)))
        {
            var index = brokers.ToList().IndexOf(broker);
            counts.Add((index, network.AddEdge(FirstBroker + index, Sink, count * CountCost)));
        }

        while (network.Augment()) { }

        return (
            [
                .. counts
                    .GroupBy(each => each.Broker, each => each.Edge)
                    .Select(edges => edges.Count(edge => !network._isOpen[edge]))
                    .Order(),
            ],
            moves.Count(edge => !network._isOpen[edge])
        );
    }

    private int AddNode()
    {
        _outgoing.Add([]);
        return _outgoing.Count - 1;
    }

    // Every edge has capacity 1, and is followed by its reverse.
    private int AddEdge(int from, int to, long cost)
    {
        _outgoing[from].Add(_edges.Count);
        _outgoing[to].Add(_edges.Count + 1);
        _edges.AddRange([(to, cost), (from, -cost)]);
        _isOpen.AddRange([true, false]);
        return _edges.Count - 2;
    }

    private bool Augment()
    {
        var (distances, entries, isQueued) = (new long[_outgoing.Count], new int[_outgoing.Count], new bool[_outgoing.Count]);
        Array.Fill(distances, long.MaxValue, 1, distances.Length - 1);
        for (var queue = new Queue<int>([Source]); queue.TryDequeue(out var from); )
        {
            isQueued[from] = false;
            foreach (var edge in _outgoing[from])
            {
                if (_isOpen[edge] && _edges[edge] is var (to, cost) && distances[from] + cost < distances[to])
                {
                    (distances[to], entries[to]) = (distances[from] + cost, edge);
                    if (!isQueued[to])
                    {
                        isQueued[to] = true;
                        queue.Enqueue(to);
                    }
                }
            }
        }

        for (var node = Sink; distances[Sink] < long.MaxValue && node != Source; node = _edges[entries[node] ^ 1].To)
        {
            (_isOpen[entries[node]], _isOpen[entries[node] ^ 1]) = (false, true);
        }

        return distances[Sink] < long.MaxValue;
    }
}
