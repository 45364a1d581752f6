using Barnabas.Conformance.Faults.PowerCuts;
using Barnabas.Conformance.Histories;
using Barnabas.Conformance.Kubernetes;
using Barnabas.Conformance.Support;
using Xunit.Sdk;
using Xunit.v3;

[assembly: TestCollectionOrderer(typeof(LongestFirstOrderer))]

namespace Barnabas.Conformance.Support;

/// <summary>Starts the collections that take up to an hour first, so that the other tests run concurrently with them. Stateless.</summary>
public sealed class LongestFirstOrderer : ITestCollectionOrderer
{
    private static readonly string[] Longest = [nameof(MixedHistoryTests), nameof(HistoryPowerCutTests), nameof(KubernetesCluster)];

    /// <inheritdoc/>
    public IReadOnlyCollection<T> OrderTestCollections<T>(IReadOnlyCollection<T> testCollections)
        where T : ITestCollection =>
        [
            .. DefaultTestCollectionOrderer
                .Instance.OrderTestCollections(testCollections)
                .OrderByDescending(collection => Longest.Any(collection.TestCollectionDisplayName.Contains)),
        ];
}
