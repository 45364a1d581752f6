using Barnabas.App.Commands.Declarations.Files;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Protocol.Sasl;

namespace Barnabas.App.Commands.Declarations.Planning;

/// <summary>Plans the changes to SCRAM credentials. Owned by one command.</summary>
internal sealed class UserPlanner(Admin admin, Plan plan, AccessGuard guard, CancellationToken cancellationToken)
{
    private const string Kind = "user";

    public async Task PlanAsync(IReadOnlyList<DeclaredUser> users)
    {
        if (users.Count == 0 && !plan.Prunes(Sections.Users))
        {
            return;
        }

        var existing = (await admin.Users.DescribeAsync(cancellationToken).ConfigureAwait(false)).ToDictionary(
            user => user.Name,
            user => user.Hashes.ToDictionary()
        );
        plan.CheckPruning(Sections.Users, users.Count, existing.Count);
        var undeclared = plan.Prunes(Sections.Users) ? existing.Keys.Except(users.Select(user => user.Name)) : [];
        foreach (var user in users.Concat(undeclared.Select(name => new DeclaredUser(Problems.NoLine, name, Mechanisms: [], null))))
        {
            try
            {
                await PlanUserAsync(user, existing.GetValueOrDefault(user.Name) ?? []).ConfigureAwait(false);
            }
            catch (DeclarationException exception)
            {
                plan.Problems.Add(exception.Line, exception.Message);
            }
        }
    }

    private async Task PlanUserAsync(DeclaredUser user, Dictionary<ScramHash, int> current)
    {
        var wanted = user.Mechanisms ?? (current.Count > 0 && user.Password is null ? [] : [ScramHash.Sha512]);

        // Undeclared mechanisms get the new password too. Otherwise the old password would remain valid with them.
        foreach (var hash in ScramHash.All.Where(hash => wanted.Contains(hash) || current.ContainsKey(hash)))
        {
            var row = new Change(Change.Update, Kind, user.Name, hash.Name);
            var iterations = user.Iterations ?? current.GetValueOrDefault(hash, ScramHash.MinIterations);
            if (!current.TryGetValue(hash, out var currentIterations))
            {
                var password = user.Password
                    ?? user.ReadInitialPassword?.Invoke()
                    ?? throw new DeclarationException(user.Line, $"{user.Name} has no {hash.Name} credential yet, so it needs a password");
                await AddAsync(Phase.Users, user, row with { Action = Change.Create }, new(hash, password, iterations))
                    .ConfigureAwait(false);
            }
            else if (plan.Prunes(Sections.Users) && user.Mechanisms?.Contains(hash) == false)
            {
                await guard.CheckDeletionAsync(user, hash).ConfigureAwait(false);
                await AddAsync(Phase.Deletions, user, row with { Action = Change.Delete }, new(hash, null, 0)).ConfigureAwait(false);
            }
            else if (user.Password is { } password)
            {
                var change = await PasswordProbe
                    .MatchesAsync(admin, user.Name, hash, password, cancellationToken)
                    .ConfigureAwait(false) switch
                {
                    false => row with { From = "another password", To = "declared password" },
                    null => row with { From = "unknown", To = "declared password" },
                    _ when iterations != currentIterations => row with
                    {
                        From = $"{currentIterations} iterations",
                        To = $"{iterations} iterations",
                    },
                    _ => null,
                };
                if (change is not null)
                {
                    var phase = guard.IsOwnCredential(user.Name, hash) ? Phase.OwnPassword : Phase.Users;
                    await AddAsync(phase, user, change, new(hash, password, iterations)).ConfigureAwait(false);
                }
            }
        }
    }

    private Task AddAsync(Phase phase, DeclaredUser user, Change row, ScramChange change)
    {
        if (phase == Phase.OwnPassword)
        {
            plan.Warn(user.Line, $"{user.Name} runs this command; after the change, its client settings need the declared password");
        }

        plan.Add(
            new(phase, user.Line, [row], () => admin.Users.ChangeAsync(user.Name, [change], cancellationToken))
            {
                IsDoneAsync = error => Task.FromResult(row.Action == Change.Delete && error == ErrorCode.ResourceNotFound),
            }
        );
        return guard.RequireAlterAsync(user.Line);
    }
}
