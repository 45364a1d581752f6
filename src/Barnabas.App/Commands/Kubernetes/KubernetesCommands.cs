using System.CommandLine;
using Barnabas.App.Commands.Security;

namespace Barnabas.App.Commands.Kubernetes;

/// <summary><c>barnabas kubernetes</c>: the work of the Helm chart's Jobs. Stateless.</summary>
internal static class KubernetesCommands
{
    private const string PasswordKey = "password";

    public static Command CreateCommand() =>
        new("kubernetes", "Run the Jobs of the Helm chart. These commands work only in a pod")
        {
            CreatePasswordCommand(),
            CertificateSecretCommand.CreateCommand(),
            CheckScaleCommand.CreateCommand(),
        };

    public static Option<string?> CreateUnlessRunningOption() =>
        new("--unless-running")
        {
            Description = "Fail instead of creating a Secret if a pod of this StatefulSet is ready",
            HelpName = "NAME",
        };

    private static Command CreatePasswordCommand()
    {
        var names = new Argument<string[]>("secret") { Description = "The names of the Secrets", Arity = ArgumentArity.OneOrMore };
        var unlessRunning = CreateUnlessRunningOption();
        var command = new Command("password", "Create missing Secrets with random passwords, and validate the existing ones")
        {
            names,
            unlessRunning,
        };
        command.SetCheckedAction(
            async (parsed, cancellationToken) =>
            {
                using var api = new KubernetesApi(cancellationToken);
                foreach (var name in parsed.GetRequiredValue(names))
                {
                    var secret = await api.GetSecretAsync(name, parsed.GetValue(unlessRunning)).ConfigureAwait(false);
                    if (!secret.Exists)
                    {
                        secret[PasswordKey] = CredentialsFile.GeneratePassword();
                        await api.SaveAsync(secret).ConfigureAwait(false);
                    }

                    Validate(secret);
                    Console.WriteLine($"{name}: {(secret.Exists ? "unchanged" : "created")}");
                }

                return 0;
            }
        );
        return command;
    }

    // Passwords are substituted into JAAS entries, and clients differ in whether they remove a final line break.
    private static void Validate(Secret secret)
    {
        if (secret[PasswordKey] is "" || secret[PasswordKey].Any(character => character is <= ' ' or > '~' or '"' or '\\'))
        {
            throw new InvalidDataException(
                $"the password in the Secret {secret.Name} must consist of ASCII characters other than spaces, line breaks, \" and \\"
            );
        }
    }
}
