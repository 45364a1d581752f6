using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Client.Tests.Support;
using Barnabas.Histories.Model;
using Barnabas.Messages;

namespace Barnabas.Client.Tests.Histories;

/// <summary>
/// Injects faults into requests at the proxy, and adds the offset commits that it sees to the history. Each seed has its own mix: some APIs
/// fail often, others never. Any thread may use it.
/// </summary>
internal sealed class FaultInjector
{
    private readonly Lock _lock = new();
    private readonly Random _random;
    private readonly HistoryLog _log;
    private readonly string _topic;
    private readonly Dictionary<ApiKey, double> _rates;
    private readonly ConcurrentQueue<Task> _delayed = new();
    private readonly ConcurrentDictionary<string, Action<ProxyExchange>> _nextProduce = new();
    private int _faultsLeft = 60;

    /// <summary>Creates an injector. Groups commit only offsets of <paramref name="topic"/>, which newer requests identify by ID.</summary>
    public FaultInjector(Random random, HistoryLog log, string topic)
    {
        (_random, _log, _topic) = (random, log, topic);
        _rates = ApiErrors.ByApi.Keys.ToDictionary(
            api => api,
            api =>
                random.Next(3) == 0
                    ? 0
                    : api switch
                    {
                        ApiKey.Heartbeat or ApiKey.ConsumerGroupHeartbeat or ApiKey.Metadata => 0.05,
                        ApiKey.OffsetFetch or ApiKey.LeaveGroup => 0.35,
                        _ => 0.15,
                    }
        );
    }

    /// <summary>The errors that were sent to clients.</summary>
    public ConcurrentQueue<(ApiKey Api, ErrorCode Error)> Injected { get; } = new();

    /// <summary>Passes a client's next Produce request to a custom handler.</summary>
    public void OnNextProduce(string clientId, Action<ProxyExchange> handle) => _nextProduce[clientId] = handle;

    /// <summary>Stops injecting faults, and completes when the delayed requests have been delivered.</summary>
    public Task StopAsync()
    {
        lock (_lock)
        {
            _faultsLeft = 0;
            return Task.WhenAll(_delayed);
        }
    }

    public void Intercept(ProxyExchange exchange)
    {
        if (exchange.Api == ApiKey.Produce && _nextProduce.TryRemove(exchange.ClientId, out var handle))
        {
            handle(exchange);
            return;
        }

        var (name, fault) = Draw(exchange);
        if (name is not null)
        {
            _log.Note($"{exchange.ClientId} FAULT {exchange.Api}: {name}");
        }

        var from = _log.Now();
        fault?.Invoke();
        if (exchange.Api is ApiKey.OffsetCommit or ApiKey.TxnOffsetCommit)
        {
            RecordCommit(exchange, from);
        }
    }

    private (string? Name, Action? Fault) Draw(ProxyExchange exchange)
    {
        lock (_lock)
        {
            if (_faultsLeft == 0 || _random.NextDouble() >= _rates.GetValueOrDefault(exchange.Api, 0.02))
            {
                return default;
            }

            _faultsLeft--;
            var ms = _random.Next(5, _random.Next(8) == 0 ? 400 : 50);
            switch (_random.Next(ApiErrors.ByApi.ContainsKey(exchange.Api) ? 13 : 4))
            {
                case 0:
                    return ("request lost", () => exchange.ClosesConnection = true);
                case 1 or 4:
                    return ("response lost", () =>
                    {
                        exchange.Forward();
                        exchange.ClosesConnection = true;
                    });
                case 2:
                    return ($"delayed {ms} ms", () => Thread.Sleep(ms));
                case 3:
                    return ($"throttled {ms} ms", () => exchange.Throttle(ms));

                // If a topic is recreated, a delayed request becomes a duplicate that no client can prevent.
                case 5
                    when exchange.Api == ApiKey.Produce && !exchange.ClientId.StartsWith(RecreatedTopic.Writer, StringComparison.Ordinal):
                    _delayed.Enqueue(
                        Task.Delay(ms)
                            .ContinueWith(
                                _ => ProtocolProxy.Deliver(exchange),
                                default,
                                TaskContinuationOptions.LongRunning,
                                TaskScheduler.Default
                            )
                    );
                    return ($"arrives {ms} ms after its connection ends", () => exchange.ClosesConnection = true);
                default:
                    var errors = ApiErrors.ByApi[exchange.Api];
                    var (error, isLate) = (errors[_random.Next(errors.Length)], _random.Next(2) == 0);
                    Injected.Enqueue((exchange.Api, error));
                    return ($"{error}{(isLate ? ", late" : "")}", () => ApiErrors.Inject(exchange, error, isLate));
            }
        }
    }

    /// <summary>The client commits in the background, so only the proxy sees what it commits and when.</summary>
    private void RecordCommit(ProxyExchange exchange, long from)
    {
        if (exchange is { ResponseFrame: null, ClosesConnection: false })
        {
            exchange.Forward();
        }

        if (exchange.Api == ApiKey.OffsetCommit)
        {
            var request = exchange.GetRequest<OffsetCommitRequest>();
            var isAccepted =
                exchange.IsForwarded
                && exchange
                    .GetResponse<OffsetCommitResponse>()
                    .Topics.TrueForAll(topic => topic.Partitions.TrueForAll(partition => partition.ErrorCode == ErrorCode.None));
            _log.Add(
                new()
                {
                    Op = Operation.CommitOffsets,
                    Who = exchange.ClientId,
                    From = from,
                    Group = request.GroupId,
                    Result =
                        isAccepted ? Outcome.Ok
                        : exchange.IsForwarded ? Outcome.Unknown
                        : Outcome.Failed,
                    Offsets = request
                        .Topics.SelectMany(topic =>
                            topic.Partitions.Select(partition =>
                                KeyValuePair.Create($"{_topic}-{partition.PartitionIndex}", partition.CommittedOffset)
                            )
                        )
                        .ToDictionary(),
                }
            );
        }
        else if (exchange.IsForwarded)
        {
            var request = exchange.GetRequest<TxnOffsetCommitRequest>();
            _log.Add(
                new()
                {
                    Op = Operation.Offsets,
                    Who = exchange.ClientId,
                    From = from,
                    Group = request.GroupId,
                    Result = Outcome.Unknown,
                    Txn = _log.Transactions[exchange.ClientId],
                    Offsets = request
                        .Topics.SelectMany(topic =>
                            topic.Partitions.Select(partition =>
                                KeyValuePair.Create($"{_topic}-{partition.PartitionIndex}", partition.CommittedOffset)
                            )
                        )
                        .ToDictionary(),
                }
            );
        }
    }
}
