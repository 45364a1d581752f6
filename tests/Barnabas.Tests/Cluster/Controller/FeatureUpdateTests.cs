using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Checks that a feature is upgraded only if every node supports the new level. The messages are those of Kafka 4.3.1.</summary>
public sealed class FeatureUpdateTests : IDisposable
{
    private const string Share = "share.version";
    private readonly QuorumFixture _fixture = new QuorumFixture().Format().Start();
    private readonly SimulatedBrokers _brokers;

    public FeatureUpdateTests()
    {
        _brokers = new SimulatedBrokers(_fixture);
        _fixture.Send<UpdateFeaturesResponse>(new UpdateFeaturesRequest { FeatureUpdates = [new() { Feature = Share, UpgradeType = 2 }] });
    }

    public void Dispose()
    {
        _fixture.Stop();
        _fixture.Dispose();
    }

    [Theory]
    [InlineData(0, 0, 1, "Broker 5 lacks this feature. Upgrade that node.")]
    [InlineData(0, 1, 2, "Broker 5 only supports versions 0-1")]
    [InlineData(0, 1, 1, null)]
    public void Upgrade_is_rejected_while_a_broker_lacks_the_level(short lowest, short highest, short level, string? expectedError)
    {
        var request = _brokers.CreateRegistration(5);
        request.Features.RemoveAll(feature => feature.Name == Share);
        request.Features.Add(
            new()
            {
                Name = Share,
                MinSupportedVersion = lowest,
                MaxSupportedVersion = highest,
            }
        );
        Assert.Equal(ErrorCode.None, _brokers.Register(request));
        AssertUpgradeResult(level, expectedError);
        _fixture.Send<UnregisterBrokerResponse>(new UnregisterBrokerRequest { BrokerId = 5 });
        AssertUpgradeResult(level, null);
    }

    [Fact]
    public void Upgrade_is_rejected_while_a_controller_lacks_the_level()
    {
        var registration = new ControllerRegistrationRequest { ControllerId = 200, IncarnationId = new Uuid(3, 3) };
        _fixture.Send<ControllerRegistrationResponse>(registration);
        AssertUpgradeResult(1, "Controller 200 lacks this feature. Upgrade that node.");
        registration.Features.Add(
            new()
            {
                Name = Share,
                MinSupportedVersion = 0,
                MaxSupportedVersion = 1,
            }
        );
        _fixture.Send<ControllerRegistrationResponse>(registration);
        AssertUpgradeResult(1, null);
    }

    private void AssertUpgradeResult(short level, string? expectedError)
    {
        var update = new UpdateFeaturesRequest.FeatureUpdateKey
        {
            Feature = Share,
            MaxVersionLevel = level,
            UpgradeType = 1,
        };
        var response = _fixture.Send<UpdateFeaturesResponse>(new UpdateFeaturesRequest { FeatureUpdates = [update] });
        Assert.Equal(expectedError is null ? ErrorCode.None : ErrorCode.InvalidUpdateVersion, response.ErrorCode);
        Assert.Equal(
            expectedError is null ? null : $"No feature was changed. Cannot set {Share} to {level}. {expectedError}",
            response.ErrorMessage
        );
    }
}
