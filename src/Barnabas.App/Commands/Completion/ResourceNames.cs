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
internal static class ResourceNames
{
    /// <summary>The longest time that shell completion may block.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private const int MaxListedNames = 5;

    /// <summary>
    /// Adds shell completion of topic names, optionally only if <paramref name="applies"/> returns true for the partial command line.
    /// </summary>
    public static Argument<T> CompleteTopics<T>(this Argument<T> argument, Predicate<ParseResult>? applies = null) =>
        argument.Complete(ListTopicsAsync, applies);

    /// <summary>Completes group IDs.</summary>
    public static Argument<T> CompleteGroups<T>(this Argument<T> argument, Predicate<ParseResult>? applies = null) =>
        argument.Complete(ListGroupsAsync, applies);

    /// <summary>Completes topic names. The option needs a help name; otherwise printing the help would query the cluster.</summary>
    public static Option<T> CompleteTopics<T>(this Option<T> option) => option.Complete(ListTopicsAsync);

    /// <summary>Completes group IDs. The option needs a help name; otherwise printing the help would query the cluster.</summary>
    public static Option<T> CompleteGroups<T>(this Option<T> option) => option.Complete(ListGroupsAsync);

    /// <summary>Completes the names of schedule topics.</summary>
    public static Argument<T> CompleteScheduleTopics<T>(this Argument<T> argument) =>
        argument.Complete(
            async (admin, cancellationToken) =>
                (await admin.Schedules.ListAsync(cancellationToken).ConfigureAwait(false)).Select(topic => topic.Name)
        );

    /// <summary>Completes transactional IDs.</summary>
    public static Argument<T> CompleteTransactionalIds<T>(this Argument<T> argument) =>
        argument.Complete(
            async (admin, cancellationToken) =>
                (await admin.Transactions.ListAsync(cancellationToken).ConfigureAwait(false)).Select(transaction => transaction.Id)
        );

    /// <summary>Runs a query for a group.</summary>
    /// <exception cref="ArgumentException">The group does not exist. The message suggests a similar name.</exception>
    public static Task<T> QueryGroupAsync<T>(
        Admin admin,
        string name,
        Func<string, CancellationToken, Task<T>> query,
        CancellationToken cancellationToken
    ) =>
        QueryAsync(
            "group",
            name,
            query,
            async () => (await admin.Groups.ListAsync(cancellationToken).ConfigureAwait(false)).Select(group => group.Id),
            cancellationToken
        );

    /// <summary>Runs a query for a transactional ID.</summary>
    /// <inheritdoc cref="QueryGroupAsync"/>
    public static Task<T> QueryTransactionAsync<T>(
        Admin admin,
        string name,
        Func<string, CancellationToken, Task<T>> query,
        CancellationToken cancellationToken
    ) =>
        QueryAsync(
            "transactional ID",
            name,
            query,
            async () => (await admin.Transactions.ListAsync(cancellationToken).ConfigureAwait(false)).Select(found => found.Id),
            cancellationToken
        );

    private static async Task<T> QueryAsync<T>(
        string kind,
        string name,
        Func<string, CancellationToken, Task<T>> query,
        Func<Task<IEnumerable<string>>> list,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await query(name, cancellationToken).ConfigureAwait(false);
        }
        catch (BarnabasException exception) when (exception.Error is ErrorCode.GroupIdNotFound or ErrorCode.TransactionalIdNotFound)
        {
            var names = (await list().ConfigureAwait(false)).ToList();
            if (exception.Error == ErrorCode.GroupIdNotFound && names.Contains(name))
            {
                throw new ArgumentException(
                    $"the cluster lists group '{name}', but does not describe it; check with "
                        + "'barnabas cluster features' that share.version and streams.version are enabled. If they are, partitions were "
                        + "probably added to __consumer_offsets, and the group's coordinator no longer finds its state"
                );
            }

            throw new ArgumentException(
                $"there is no {kind} '{name}'; "
                    + (
                        NearestName.Find(name, names) is { } nearest ? $"did you mean '{nearest}'?"
                        : names.Count == 0 ? "the cluster has none"
                        : "the cluster has "
                            + $"{string.Join(", ", names.Take(MaxListedNames))}{(names.Count > MaxListedNames ? " and more" : "")}"
                    )
            );
        }
    }

    private static async Task<IEnumerable<string>> ListTopicsAsync(Admin admin, CancellationToken cancellationToken) =>
        (await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false))
            .Where(topic => !topic.IsInternal)
            .Select(topic => topic.Name);

    private static async Task<IEnumerable<string>> ListGroupsAsync(Admin admin, CancellationToken cancellationToken) =>
        (await admin.Groups.ListAsync(cancellationToken).ConfigureAwait(false)).Select(group => group.Id);

    private static Option<T> Complete<T>(this Option<T> option, Func<Admin, CancellationToken, Task<IEnumerable<string>>> list)
    {
        option.CompletionSources.Add(context => GetCompletionsAsync(context.ParseResult, list).GetAwaiter().GetResult());
        return option;
    }

    /// <summary>Completes the names that <paramref name="list"/> reads from the cluster.</summary>
    public static Argument<T> Complete<T>(
        this Argument<T> argument,
        Func<Admin, CancellationToken, Task<IEnumerable<string>>> list,
        Predicate<ParseResult>? applies = null
    )
    {
        // Without a help name, printing the help would query the cluster.
        argument.HelpName = argument.Name;
        argument.CompletionSources.Add(context =>
            applies?.Invoke(context.ParseResult) == false ? [] : GetCompletionsAsync(context.ParseResult, list).GetAwaiter().GetResult()
        );
        return argument;
    }

    private static async Task<IEnumerable<CompletionItem>> GetCompletionsAsync(
        ParseResult parsed,
        Func<Admin, CancellationToken, Task<IEnumerable<string>>> list
    )
    {
        try
        {
            using var timeout = new CancellationTokenSource(Timeout);
            var admin = await AdminCommand.CreateAdminAsync(parsed, timeout.Token).ConfigureAwait(false);
            await using var _ = admin.ConfigureAwait(false);

            // Names with control characters are omitted, because the shell would print them unescaped.
            return
            [
                .. (await list(admin, timeout.Token).ConfigureAwait(false))
                    .Where(name => Terminal.Escape(Encoding.UTF8.GetBytes(name)) == name)
                    .Select(name => new CompletionItem(name)),
            ];
        }
        catch (Exception exception)
            when (CommandRunner.IsExpected(exception) || exception is OperationCanceledException or InvalidOperationException)
        {
            return [];
        }
    }
}
