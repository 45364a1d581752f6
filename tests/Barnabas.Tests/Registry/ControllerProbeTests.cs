using Barnabas.Base;
using Barnabas.Cluster.Controller.Policies;
using Barnabas.Messages;

namespace Barnabas.Tests.Registry;

public sealed class ControllerProbeTests
{
    [Theory]
    [InlineData(ErrorCode.None, null, true), InlineData(ErrorCode.InvalidConfig, "A check topic cannot be validated.", true)]
    [InlineData(ErrorCode.InvalidConfig, "Unknown topic config name: barnabas.schema.validation.value", false)]
    [InlineData(ErrorCode.TopicAuthorizationFailed, null, false), InlineData(ErrorCode.NotController, null, false)]
    public void Only_a_controller_that_knows_all_keys_has_the_policies(ErrorCode error, string? message, bool hasPolicies)
    {
        var response = new IncrementalAlterConfigsResponse { Responses = [new() { ErrorCode = error, ErrorMessage = message }] };
        Assert.Equal(hasPolicies, UnenforcedPolicies.Interpret(ErrorCode.None, response, isDeletion: false).IsNone);
        Assert.Equal(error == ErrorCode.None, UnenforcedPolicies.Interpret(ErrorCode.None, response, isDeletion: true).IsNone);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Probe_without_a_response_proves_nothing(bool isDeletion) =>
        Assert.Equal(ErrorCode.RequestTimedOut, UnenforcedPolicies.Interpret(ErrorCode.RequestTimedOut, null, isDeletion).Error);
}
