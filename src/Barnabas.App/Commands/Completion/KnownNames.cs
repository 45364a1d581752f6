using System.CommandLine;
using System.CommandLine.Completions;
using System.Text;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.Base;
using Barnabas.Base.Text;
using Barnabas.Client;

namespace Barnabas.App.Commands.Completion;

/// <summary>
/// Looks up the names of topics, groups and transactional IDs, for shell completion and for suggestions after a typo. Stateless.
/// </summary>
internal static class KnownNames
{
    /// <summary>Shell completion must not block for longer.</summary>
    private static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(1);

    private const int NamesMax = 5;

    /// <summary>Completes topic names, if <paramref name="isWanted"/> accepts the line so far.</summary>
    public static Argument<T> OfTopics<T>(this Argument<T> argument, Predicate<ParseResult>? isWanted = null) =>
        argument.Of(ListTopicsAsync, isWanted);

    /// <summary>Completes group IDs.</summary>
    public static Argument<T> OfGroups<T>(this Argument<T> argument, Predicate<ParseResult>? isWanted = null) =>
        argument.Of(ListGroupsAsync, isWanted);

    /// <summary>Completes topic names. The option needs a help name; otherwise printing the help would query the cluster.</summary>
    public static Option<T> OfTopics<T>(this Option<T> option) => option.Of(ListTopicsAsync);

    /// <summary>Completes group IDs. The option needs a help name; otherwise printing the help would query the cluster.</summary>
    public static Option<T> OfGroups<T>(this Option<T> option) => option.Of(ListGroupsAsync);

    /// <summary>Completes transactional IDs.</summary>
    public static Argument<T> OfTransactions<T>(this Argument<T> argument) => argument.Of(async (admin, cancel) =>
        (await admin.Transactions.ListAsync(cancel).ConfigureAwait(false)).Select(transaction => transaction.Id));

    /// <summary>Runs a query for a group.</summary>
    /// <exception cref="ArgumentException">The group does not exist. The message suggests a similar name.</exception>
    public static Task<T> OfGroupAsync<T>(Admin admin, string name, Func<string, CancellationToken, Task<T>> ask, CancellationToken cancel) => FindAsync(
        "group", name, ask, async () => (await admin.Groups.ListAsync(cancel).ConfigureAwait(false)).Select(group => group.Id), cancel);

    /// <summary>Runs a query for a transactional ID.</summary>
    /// <inheritdoc cref="OfGroupAsync"/>
    public static Task<T> OfTransactionAsync<T>(Admin admin, string name, Func<string, CancellationToken, Task<T>> ask, CancellationToken cancel) => FindAsync(
        "transactional ID", name, ask, async () => (await admin.Transactions.ListAsync(cancel).ConfigureAwait(false)).Select(found => found.Id), cancel);

    private static async Task<T> FindAsync<T>(
        string kind, string name, Func<string, CancellationToken, Task<T>> ask, Func<Task<IEnumerable<string>>> list, CancellationToken cancel)
    {
        try
        {
            return await ask(name, cancel).ConfigureAwait(false);
        }
        catch (BarnabasException fault) when (fault.Error is ErrorCode.GroupIdNotFound or ErrorCode.TransactionalIdNotFound)
        {
            var names = (await list().ConfigureAwait(false)).ToList();
            throw new ArgumentException($"there is no {kind} '{name}'; " + (NearestName.Find(name, names) is { } nearest ? $"did you mean '{nearest}'?"
                : names.Count == 0 ? "the cluster has none" : $"the cluster has {string.Join(", ", names.Take(NamesMax))}{(names.Count > NamesMax ? " and more" : "")}"));
        }
    }

    private static async Task<IEnumerable<string>> ListTopicsAsync(Admin admin, CancellationToken cancellationToken) =>
        (await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false)).Where(topic => !topic.IsInternal)
            .Select(topic => topic.Name);

    private static async Task<IEnumerable<string>> ListGroupsAsync(Admin admin, CancellationToken cancellationToken) =>
        (await admin.Groups.ListAsync(cancellationToken).ConfigureAwait(false)).Select(group => group.Id);

    private static Option<T> Of<T>(this Option<T> option, Func<Admin, CancellationToken, Task<IEnumerable<string>>> list)
    {
        option.CompletionSources.Add(context => Find(context.ParseResult, list).GetAwaiter().GetResult());
        return option;
    }

    private static Argument<T> Of<T>(
        this Argument<T> argument, Func<Admin, CancellationToken, Task<IEnumerable<string>>> list, Predicate<ParseResult>? isWanted = null)
    {
        // Without a help name, printing the help would query the cluster.
        argument.HelpName = argument.Name;
        argument.CompletionSources.Add(context =>
            isWanted?.Invoke(context.ParseResult) == false ? [] : Find(context.ParseResult, list).GetAwaiter().GetResult());
        return argument;
    }

    private static async Task<IEnumerable<CompletionItem>> Find(ParseResult parsed, Func<Admin, CancellationToken, Task<IEnumerable<string>>> list)
    {
        try
        {
            using var patience = new CancellationTokenSource(TimeMax);
            var admin = await AdminCommand.NewAdminAsync(parsed, patience.Token).ConfigureAwait(false);
            await using var _ = admin.ConfigureAwait(false);

            // A name may contain control characters, and the shell prints it.
            return [.. (await list(admin, patience.Token).ConfigureAwait(false))
                .Where(name => Terminal.Escape(Encoding.UTF8.GetBytes(name)) == name).Select(name => new CompletionItem(name))];
        }
        catch (Exception fault) when (ToolRun.IsExpected(fault) || fault is OperationCanceledException or InvalidOperationException)
        {
            return [];
        }
    }
}
