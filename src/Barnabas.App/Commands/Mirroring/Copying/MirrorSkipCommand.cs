using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Output;

namespace Barnabas.App.Commands.Mirroring.Copying;

/// <summary><c>barnabas mirror skip</c>: continues a topic of a mirror in copy mode after records were lost. Stateless.</summary>
internal static class MirrorSkipCommand
{
    public static Command CreateCommand()
    {
        var name = new Argument<string>("name") { Description = "The name of the mirror" }.Complete(CopyLookup.ListAsync);
        var topic = new Argument<string>("topic") { Description = "The name of the topic at the source" };
        var execute = AdminCommand.CreateExecuteOption();
        const string Description = "Accept a loss, and continue each partition of a failed topic at its next record (copy mode)";
        return AdminCommand.Create(
            "skip",
            Description,
            [name, topic, execute],
            async (admin, parsed, cancellationToken) =>
            {
                var mirror = parsed.GetValue(name)!;
                var source = parsed.GetValue(topic)!;
                var report = (
                    await CopyLookup.DescribeAsync(admin, parsed, mirror, cancellationToken).ConfigureAwait(false)
                ).FirstOrDefault()
                    ?? throw new ArgumentException($"there is no mirror '{mirror}' in copy mode; select its target cluster with --brokers");
                var failure = report.Failures.GetValueOrDefault(source)
                    ?? throw new ArgumentException(
                        $"no loss has stopped a topic '{source}'; "
                            + $"'barnabas mirror status {mirror}' shows the topics by their names at the source"
                    );
                if (!failure.CanSkip)
                {
                    throw new ArgumentException($"the topic {source} cannot continue: {failure.Reason}");
                }

                var plan = new Table("topic", "accepted loss");
                plan.Add(source, failure.Reason.Split(';')[0]);
                if (await AdminCommand.ConfirmAsync(admin, parsed, plan, execute, cancellationToken).ConfigureAwait(false))
                {
                    await CopyLookup.CreateControl(admin, parsed, mirror).RequestSkipAsync(source, cancellationToken).ConfigureAwait(false);
                    Console.Error.WriteLine(
                        $"{source} continues {(report.Instances > 0 ? "within a few seconds" : "when the mirror starts")}"
                    );
                }
            },
            ClientKinds.Producer
        );
    }
}
