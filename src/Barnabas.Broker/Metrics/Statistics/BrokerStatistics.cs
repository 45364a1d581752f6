using Barnabas.Base.Loops;
using Barnabas.Broker.Features;

namespace Barnabas.Broker.Metrics.Statistics;

/// <summary>
/// The entry point to a broker's statistics. Its loop and everything on it are created by the first call of <see cref="Post"/>, so unused
/// statistics cost no timer and no memory. Thread-safe.
/// </summary>
internal sealed class BrokerStatistics(StatisticsSources sources) : BrokerFeature
{
    private Loop? _loop;
    private StatisticsQueries? _queries;
    private volatile bool _isStopped;

    public StatisticsSources Sources => sources;

    /// <summary>Starts sampling before the first request.</summary>
    public void StartSampling() => Post(static _ => { });

    /// <summary>Starts sampling, if necessary, and runs an action on the statistics loop.</summary>
    public void Post(Action<StatisticsQueries> action)
    {
        var loop = LazyInitializer.EnsureInitialized(ref _loop, () =>
            new Loop("statistics", sources.Background, sources.Clock) { Failures = sources.Failures }
        );
        loop.Post(
            new ActionTask(() =>
            {
                action(_queries ??= new StatisticsQueries(sources, loop, new StatisticsSampler(sources, loop)));
                if (_isStopped)
                {
                    _queries.Sampler.Stop();
                }
            })
        );
    }

    /// <summary>Stops sampling. Requests in flight still get their responses.</summary>
    public override void Stop()
    {
        _isStopped = true;
        Volatile.Read(ref _loop)?.Post(new ActionTask(() => _queries?.Sampler.Stop()));
    }
}
