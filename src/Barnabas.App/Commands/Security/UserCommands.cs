using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Operations.Text;

namespace Barnabas.App.Commands.Security;

/// <summary><c>barnabas user</c>: manages SCRAM users. Stateless.</summary>
internal static class UserCommands
{
    public static Command CreateCommand() => new("user", "Manage SASL/SCRAM users") { List(), Add(), Password(), Remove() };

    /// <summary>Rejects the removal of the caller's credentials, or of the last credentials of the cluster.</summary>
    /// <param name="admin">A client of the cluster.</param>
    /// <param name="settings">The settings of that client.</param>
    /// <param name="user">The user whose credentials are removed.</param>
    /// <param name="mechanism">The only mechanism to remove, such as <c>SCRAM-SHA-256</c>; null for all.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <exception cref="ArgumentException">The removal would lock out the caller, or every user.</exception>
    public static async Task RejectLockoutAsync(
        Admin admin,
        ClientSettings settings,
        string user,
        string? mechanism,
        CancellationToken cancellationToken
    )
    {
        var caller = settings.Configure(new AdminOptions()).Security;

        // Kafka's tools allow removing the last credentials. A script that does so over a connection without SASL keeps its access.
        if (mechanism is not null && caller.Sasl == SaslMechanism.None)
        {
            return;
        }

        var users = await admin.Users.ListAsync(cancellationToken).ConfigureAwait(false);
        if (
            users.FirstOrDefault(item => item.Name == user)?.Mechanisms.Select(Wording.ScramName).ToList() is not { } mechanisms
            || (mechanism is not null && !mechanisms.Contains(mechanism))
        )
        {
            return;
        }

        var removesAll = mechanism is null || mechanisms.Count == 1;
        var isCaller =
            caller.Sasl != SaslMechanism.None && caller.Username == user && (removesAll || Wording.ScramName(caller.Sasl) == mechanism);

        // A caller that authenticated with PLAIN or OAUTHBEARER as another user keeps its access without any SCRAM user.
        var hasOtherAccess = caller.Sasl is SaslMechanism.Plain or SaslMechanism.OAuthBearer;
        if (isCaller || (removesAll && users.Count == 1 && !hasOtherAccess))
        {
            throw new ArgumentException(
                $"{user} is {(users.Count == 1 ? "the last user" : "the user that runs this command")}, and could "
                    + "no longer authenticate; run this as another administrator, or add --force"
            );
        }
    }

    /// <summary>Returns the output of <c>user list</c>.</summary>
    public static async Task<Table> ListAsync(Admin admin, CancellationToken cancellationToken)
    {
        var table = new Table("user", "logs in by");
        foreach (var user in await admin.Users.ListAsync(cancellationToken).ConfigureAwait(false))
        {
            table.Add(user.Name, string.Join(' ', user.Mechanisms.Select(Wording.ScramName)));
        }

        return table;
    }

    private static Command List()
    {
        var format = AdminCommand.CreateFormatOption();
        return AdminCommand.Create(
            "list",
            "List the users and their SCRAM mechanisms",
            [format],
            async (admin, parsed, cancellationToken) =>
            {
                var table = await ListAsync(admin, cancellationToken).ConfigureAwait(false);
                AdminCommand.Print(table, parsed.GetValue(format));
            }
        );
    }

    private static Command Add() =>
        CreateSetPasswordCommand("add", "Add a user. Reads the password from a prompt or standard input", isNew: true);

    private static Command Password() =>
        CreateSetPasswordCommand("password", "Change a user's password. Open connections stay valid", isNew: false);

    private static Command CreateSetPasswordCommand(string verb, string description, bool isNew)
    {
        var name = new Argument<string>("user") { Description = "The user name" };
        var file = new Option<string?>(PasswordInput.FileOption)
        {
            Description = "Read the password from the first line of a file",
            HelpName = "FILE",
        };
        var saves = CredentialsFile.Formats.ToDictionary(
            kind => kind,
            kind => new Option<string?>(kind.Option)
            {
                Description = $"Generate the password, and write a properties file for {kind.Clients}",
                HelpName = "client.properties",
            }
        );
        return AdminCommand.Create(verb, description, [name, file, .. saves.Values], async (admin, parsed, cancellationToken) =>
        {
            var user = parsed.GetValue(name)!;
            var files = saves
                .Where(save => parsed.GetValue(save.Value) is not null)
                .Select(save => (save.Key, Path: parsed.GetValue(save.Value)!))
                .ToList();
            if (files.Count > 0 && parsed.GetValue(file) is not null)
            {
                throw new ArgumentException(CredentialsFile.PasswordConflictMessage);
            }

            files.ForEach(item => CredentialsFile.Validate(item.Path, user));
            if (await ExistsAsync(admin, user, cancellationToken).ConfigureAwait(false) == isNew)
            {
                throw new ArgumentException(
                    isNew
                        ? $"user {user} already exists; change the password with {new ShellCommand("user password", user)}"
                        : $"there is no user {user}; add the user with {new ShellCommand("user add", user)}"
                );
            }

            var password = files.Count > 0 ? CredentialsFile.GeneratePassword() : PasswordInput.Read(user, parsed.GetValue(file));
            try
            {
                // The files are written first, so that a generated password is never lost.
                foreach (var (kind, path) in files)
                {
                    CredentialsFile.Write(
                        path,
                        user,
                        password,
                        await ConnectionOptions.Shared.ReadAsync<AdminOptions>(parsed, cancellationToken).ConfigureAwait(false),
                        kind
                    );
                }

                await admin.Users.SetPasswordAsync(user, password, cancellationToken).ConfigureAwait(false);
            }
            catch
            {
                files.ForEach(item => File.Delete(item.Path));
                throw;
            }

            Console.Error.WriteLine(
                (isNew ? $"user {user} added" : $"password of {user} changed")
                    + (files.Count == 0 ? "" : $"; credentials saved in {string.Join(" and ", files.Select(item => item.Path))}")
            );
        });
    }

    private static Command Remove()
    {
        var name = new Argument<string>("user") { Description = "The user name" };
        var force = new Option<bool>("--force") { Description = "Remove even the last user, or the user that runs this command" };
        return AdminCommand.Create(
            "remove",
            "Remove a user; open connections stay valid",
            [name, force],
            async (admin, parsed, cancellationToken) =>
            {
                var user = parsed.GetValue(name)!;
                if (!parsed.GetValue(force))
                {
                    await RejectLockoutAsync(admin, ConnectionOptions.Shared.GetSettings(parsed), user, null, cancellationToken)
                        .ConfigureAwait(false);
                }

                try
                {
                    await admin.Users.RemoveAsync(user, cancellationToken).ConfigureAwait(false);
                }
                catch (BarnabasException exception) when (exception.Error == ErrorCode.ResourceNotFound)
                {
                    throw new ArgumentException($"there is no user {user}; see 'barnabas user list'", exception);
                }

                Console.Error.WriteLine($"user {user} removed");
            }
        );
    }

    private static async Task<bool> ExistsAsync(Admin admin, string name, CancellationToken cancellationToken) =>
        (await admin.Users.ListAsync(cancellationToken).ConfigureAwait(false)).Any(user => user.Name == name);
}
