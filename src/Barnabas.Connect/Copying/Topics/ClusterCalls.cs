using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Copying.Topics;

/// <summary>Adds the cluster to the failure of a call, because both clusters report the same errors. Stateless.</summary>
internal static class ClusterCalls
{
    public const string Source = "source",
        Target = "target";

    /// <summary>Awaits a call to <see cref="Source"/> or <see cref="Target"/>.</summary>
    public static async Task<T> At<T>(this Task<T> call, string cluster)
    {
        await ((Task)call).At(cluster);
        return await call;
    }

    /// <inheritdoc cref="At{T}"/>
    public static async Task At(this Task call, string cluster)
    {
        try
        {
            await call;
        }
        catch (BarnabasException failure)
        {
            var remedy = failure.Error is ErrorCode.SaslAuthenticationFailed or ErrorCode.UnsupportedSaslMechanism
                ? $". {KafkaErrors.DescribeSecurityKeys($"{cluster}.")}"
                : "";
            throw new BarnabasException(
                failure.Error,
                $"a request to the {cluster} failed: {failure.Message.TrimEnd('.')}{remedy}".TrimEnd('.'),
                failure
            );
        }
    }
}
