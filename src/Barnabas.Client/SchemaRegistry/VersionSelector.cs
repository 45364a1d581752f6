using System.Runtime.CompilerServices;

namespace Barnabas.Client.SchemaRegistry;

/// <summary>How well a registered version describes the values of a serde. Immutable.</summary>
/// <param name="Writer">What the serde needs to write with the version, or null if readers would misread or reject its values.</param>
/// <param name="Difference">The first difference as a sentence, or null if there is none.</param>
internal readonly record struct VersionMatch<TWriter>(TWriter? Writer, string? Difference = null)
    where TWriter : class;

/// <summary>Finds the registered version whose ID a serde writes. Immutable.</summary>
/// <param name="registry">The registry.</param>
/// <param name="subject">The subject.</param>
/// <param name="format">The serde's format.</param>
/// <param name="match">Compares a version in that format with the serde's type.</param>
internal sealed class VersionSelector<TWriter>(
    SchemaRegistryClient registry,
    string subject,
    SchemaFormat format,
    Func<SubjectVersion, Task<VersionMatch<TWriter>>> match
)
    where TWriter : class
{
    private const int VersionNotFound = 40402;

    /// <exception cref="InvalidOperationException">No selected version matches, or the subject lacks the ID.</exception>
    public async Task<(int Id, TWriter Writer)> SelectAsync(SchemaSerdeOptions options, CancellationToken cancellationToken)
    {
        (SubjectVersion Version, VersionMatch<TWriter> Match)? tolerated = null;
        Exception? firstFailure = null;
        await foreach (var version in ListCandidatesAsync(options, cancellationToken).ConfigureAwait(false))
        {
            try
            {
                var result =
                    version.Schema.Format == format
                        ? await match(version).ConfigureAwait(false)
                        : new(null, $"It is {version.Schema.Format}, not {format}.");
                if (result is { Writer: { } writer, Difference: null })
                {
                    return (version.Id, writer);
                }

                tolerated ??= result.Writer is null ? null : (version, result);
                firstFailure ??= CreateMismatch(options, version, result.Difference);
            }
            catch (InvalidDataException error)
            {
                firstFailure ??= error;
            }
        }

        if (tolerated is not var (nearest, (nearestWriter, difference)))
        {
            throw firstFailure
                ?? new InvalidOperationException($"No version of {subject} has the ID {options.SchemaId}. Check the ID and the registry.");
        }

        registry.Warn($"The serde writes the ID of version {nearest.Version} of {subject}, which differs from its type. {difference}");
        return (nearest.Id, nearestWriter!);
    }

    private InvalidOperationException CreateMismatch(SchemaSerdeOptions options, SubjectVersion version, string? difference) =>
        new(
            $"Version {version.Version} of {subject} does not match the serde's type"
                + (options.UseLatestVersion && version.Version > 1 ? ", and no earlier version does. " : ". ")
                + $"{difference} Change the type, or register and select its schema."
        );

    private async IAsyncEnumerable<SubjectVersion> ListCandidatesAsync(
        SchemaSerdeOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        if (options.Version is { } fixedVersion)
        {
            yield return await registry.GetVersionAsync(subject, fixedVersion, cancellationToken).ConfigureAwait(false);
            yield break;
        }

        var below = int.MaxValue;
        if (options.UseLatestVersion)
        {
            var latest = await registry.GetLatestVersionAsync(subject, cancellationToken).ConfigureAwait(false);
            below = latest.Version;
            yield return latest;
        }

        // A fixed ID must survive a soft deletion, as a fixed version does.
        var numbers = await registry.ListVersionsAsync(subject, options.SchemaId is not null, cancellationToken).ConfigureAwait(false);
        foreach (var number in numbers.Where(each => each < below).OrderDescending())
        {
            var version = await FindAsync(number, cancellationToken).ConfigureAwait(false);
            if (version is not null && (options.UseLatestVersion || version.Id == options.SchemaId))
            {
                yield return version;
            }
        }
    }

    // A version can be deleted after it was listed.
    private async Task<SubjectVersion?> FindAsync(int number, CancellationToken cancellationToken)
    {
        try
        {
            return await registry.GetVersionAsync(subject, number, cancellationToken).ConfigureAwait(false);
        }
        catch (SchemaRegistryException error) when (error.RegistryCode == VersionNotFound)
        {
            return null;
        }
    }
}
