using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Features;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Partitions;
using Barnabas.Messages;

namespace Barnabas.Broker.Budgets;

/// <summary>Divides a broker's heap among the kinds of state that clients create, and reports rejections. Thread-safe.</summary>
internal sealed class BrokerBudgets : BrokerFeature
{
    private const string PercentKey = "barnabas.client.state.budget.percent";
    private const long MinMemoryBytes = 32 << 20,
        UnknownMemoryBytes = 1L << 36;

    // Rejections are reported once a minute.
    private const long ConditionHoldMs = 120_000;

    private static readonly (ClientStateKind Kind, int Divisor, string Name, string Remedy)[] Kinds =
    [
        (ClientStateKind.Groups, 4, "groups and committed offsets", "delete unused groups"),
        (ClientStateKind.Members, 16, "group members", "stop the client if it abandons members"),
        (ClientStateKind.TransactionalIds, 8, "transactional IDs", "reuse the IDs, lower transactional.id.expiration.ms"),
        (ClientStateKind.ShareState, 32, "share partitions", "delete unused share groups"),
        (ClientStateKind.ProducerIds, 4, "producer IDs", "reuse producers instead of creating one for each request"),
        (ClientStateKind.FetchSessions, 16, "fetch sessions", "run fewer consumers"),
        (ClientStateKind.ShareSessions, 32, "share sessions", "run fewer share consumers"),
    ];

    private readonly StateBudget[] _budgets = new StateBudget[Kinds.Length];
    private readonly BudgetAllowances _allowances;
    private readonly int _nodeId;

    /// <summary>Creates the budgets.</summary>
    /// <param name="broker">The broker.</param>
    /// <param name="file">Stores the size of the inherited state.</param>
    /// <param name="memoryBytes">The heap limit, or 0 if it is unknown.</param>
    /// <param name="isLowOnMemory">Returns whether the heap is nearly exhausted.</param>
    /// <param name="history">Receives the rejections.</param>
    public BrokerBudgets(
        BrokerContext broker,
        InheritedStateFile file,
        long memoryBytes,
        Func<bool> isLowOnMemory,
        ConditionHistory history
    )
    {
        _nodeId = broker.Config.NodeId;
        foreach (var (kind, divisor, name, remedy) in Kinds)
        {
            _budgets[(int)kind] = new StateBudget(kind, GetBytes(broker.Config, memoryBytes, divisor))
            {
                // A producer that gets no ID cannot send anything, so low memory alone must not stop it. Its budget still applies.
                IsLowOnMemory = kind == ClientStateKind.ProducerIds ? static () => false : isLowOnMemory,
                Report = status => Report(broker, history, status, name, FormatRemedy(remedy, this[kind]), isLowOnMemory()),
                InheritedChanged = () => _allowances!.RequestStore(),
            };
        }

        // An operator who sets the budgets gets exactly those. Sessions are not stored, so they are never inherited.
        _allowances = new BudgetAllowances(
            new Loop("budget-allowances", broker.Threads.Background, broker.Clock),
            file,
            broker.Config.Static.ContainsKey(PercentKey)
                ? []
                : Array.FindAll(_budgets, budget => budget.Kind is not (ClientStateKind.FetchSessions or ClientStateKind.ShareSessions)),
            budget =>
            {
                var condition = DescribeAllowance(budget);
                broker.Log.Warn("budgets", $"{condition.Cause}; {condition.Remedy}");
            }
        );

        Producers = new ProducerMeter(
            new Loop("producer-budget", broker.Threads.Background, broker.Clock),
            broker.Replicas.Table,
            this[ClientStateKind.ProducerIds],
            broker.Config.Int("barnabas.producer.id.min.idle.ms")
        );
    }

    /// <summary>Counts and evicts producer state.</summary>
    public ProducerMeter Producers { get; }

    /// <summary>Returns the budget of a kind of state.</summary>
    public StateBudget this[ClientStateKind kind] => _budgets[(int)kind];

    /// <summary>Returns the memory for quota accounts, which a controller has too.</summary>
    public static long GetQuotaBytes(BrokerConfig config, long memoryBytes) => GetBytes(config, memoryBytes, divisor: 32);

    /// <summary>Returns the usage, the budget and the rejections of each kind of state.</summary>
    public IReadOnlyList<StateBudgetStatus> GetStatus() => Array.ConvertAll(_budgets, budget => budget.GetStatus());

    /// <inheritdoc cref="BudgetAllowances.Open"/>
    public void Open(Action done) => _allowances.Open(done);

    /// <inheritdoc cref="BudgetAllowances.Close"/>
    public void Close(Action done) => _allowances.Close(done);

    /// <inheritdoc/>
    public override void Start() => Producers.Start();

    /// <inheritdoc/>
    public override void OnReplica(Replica replica, bool isPresent) => Producers.OnReplica(replica, isPresent);

    /// <inheritdoc/>
    public override void ListConditions(List<Condition> conditions) =>
        conditions.AddRange(_budgets.Where(budget => budget.NeedsAllowance).Select(DescribeAllowance));

    /// <inheritdoc/>
    public override void Stop() => Producers.Stop();

    private static long GetBytes(BrokerConfig config, long memoryBytes, int divisor) =>
        (memoryBytes > 0 ? Math.Max(memoryBytes, MinMemoryBytes) : UnknownMemoryBytes) / divisor * config.Int(PercentKey) / 100;

    // An explicit percentage replaces an allowance, so it could lower a raised budget.
    private static string FormatRemedy(string remedy, StateBudget budget) =>
        $"{remedy}, or raise the memory limit{(budget.BudgetBytes > budget.ConfiguredBytes ? "" : $" or {PercentKey}")}";

    private Condition DescribeAllowance(StateBudget budget)
    {
        var (_, _, name, remedy) = Array.Find(Kinds, each => each.Kind == budget.Kind);
        return new(ConditionKind.BudgetRaised, name)
        {
            Cause =
                $"broker {_nodeId} has inherited more {name} than its memory budget allows: they use {budget.UsedBytes} bytes of a budget "
                + $"of {budget.ConfiguredBytes}, which is raised to {budget.BudgetBytes}, so a failover may exhaust the heap",
            PastCause = $"broker {_nodeId} had inherited more {name} than its memory budget allows",
            Action = "the broker raised the budget to a quarter above the state that it first found",
            Remedy = FormatRemedy(remedy, budget),
        };
    }

    private static void Report(
        BrokerContext broker,
        ConditionHistory history,
        StateBudgetStatus status,
        string name,
        string remedy,
        bool isLowOnMemory
    )
    {
        static string Describe(ClientIdentity client) =>
            $"principal {client.Principal}, client ID '{client.ClientId.ReplaceLineEndings(" ")}', host {client.Host}";

        var (last, most) = (status.LastRejected!, status.MostRejected);
        var mostly = most is null || most == last ? "" : $", mostly from {Describe(most)}";
        var subject = $"broker {broker.Config.NodeId}";
        history.Record(
            new(ConditionKind.BudgetReached, name)
            {
                Cause = $"{subject} has reached its memory budget for {name}, and rejects {Describe(most ?? last)}",
                PastCause = $"{subject} reached its memory budget for {name}, and rejected {Describe(most ?? last)}",
                Action = "the broker rejected new state with a retriable error, and kept the existing state",
                Remedy = remedy,
                FollowUp = "check that client",
            },
            ConditionHoldMs
        );
        broker.Log.Warn(
            "budgets",
            $"rejected a request that adds {name} from {Describe(last)}: they use {status.UsedBytes} bytes of a budget of "
                + $"{status.BudgetBytes}{(isLowOnMemory ? ", and the heap is nearly exhausted" : "")}. "
                + $"Rejections since startup: {status.Rejections}{mostly}; {remedy}"
        );
    }
}
