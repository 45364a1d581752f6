using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Operations.Reassigning;

namespace Barnabas.Client.Tests.Operations;

/// <summary>Tests reading the state of a cluster while a broker fails.</summary>
public sealed class ClusterSnapshotTests
{
    [Theory, InlineData(true), InlineData(false)]
    public async Task Failed_listing_is_an_error_unless_its_broker_has_been_fenced(bool isFenced)
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        using var proxy = new ProtocolProxy(broker.Port);
        await using var admin = Admins.To(proxy.Port);
        var hasFailed = false;
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.DescribeLogDirs)
            {
                hasFailed = true;
                exchange.Respond(new DescribeLogDirsResponse { ErrorCode = ErrorCode.UnknownServerError });
            }
            else if (exchange.Api == ApiKey.DescribeCluster && hasFailed)
            {
                exchange.EditResponse<DescribeClusterResponse>(response => response.Brokers[0].IsFenced = isFenced);
            }
        };

        var reading = ClusterSnapshot.ReadAsync(admin, default);

        if (isFenced)
        {
            Assert.Single((await reading).DownBrokers);
        }
        else
        {
            Assert.Equal(ErrorCode.UnknownServerError, (await Assert.ThrowsAsync<AdminException>(() => reading)).Error);
        }
    }
}
