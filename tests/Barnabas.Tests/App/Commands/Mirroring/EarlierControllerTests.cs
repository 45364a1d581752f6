using Barnabas.Operations.Mirroring;

namespace Barnabas.Tests.App.Commands.Mirroring;

/// <summary>Tests the explanations for the messages that a controller of the release 1b6ff491 returns.</summary>
public sealed class EarlierControllerTests
{
    [Theory]
    [InlineData("The mirror 'dr' has no key 'topic.settings.t'. The keys are bootstrap.servers, cluster.id.", "No topic was deleted")]
    [InlineData("The topic 't' cannot be both a mirror topic and a schedule topic.", "unset the topic's barnabas.schedule.* keys")]
    [InlineData("Unknown topic config name: barnabas.mirror.promoted.ms", "every change to the promoted topic t")]
    [InlineData("Unknown topic config name: barnabas.mirror.options", "every change to the promoted topic t")]
    public void Rejection_of_a_newer_key_names_the_remedy(string message, string remedy) =>
        Assert.Contains(remedy, EarlierController.Explain("t", message));

    [Fact]
    public void Misspelled_key_is_not_blamed_on_the_version() =>
        Assert.Null(EarlierController.Explain("", "The mirror 'dr' has no key 'topic'. The keys are topics, topic.settings."));
}
