using System.Globalization;
using Barnabas.App.Commands.Declarations.Files;
using Barnabas.Client;

namespace Barnabas.App.Commands.Declarations.Planning;

/// <summary>Plans the changes to client quotas. Stateless.</summary>
internal static class QuotaPlanner
{
    public static async Task PlanAsync(Admin admin, Plan plan, IReadOnlyList<DeclaredQuota> quotas, CancellationToken cancellationToken)
    {
        var prunes = plan.Prunes(Sections.Quotas);
        if (quotas.Count == 0 && !prunes)
        {
            return;
        }

        Dictionary<string, double> none = [];
        var existing = (await admin.Quotas.ListAsync(cancellationToken).ConfigureAwait(false)).ToDictionary(
            quota => quota.Entity,
            quota => quota.Values
        );
        var undeclared = existing.Keys.Except(quotas.Select(quota => quota.Entity)).OrderBy(entity => $"{entity}", StringComparer.Ordinal);
        plan.CheckPruning(Sections.Quotas, quotas.Count, existing.Count);
        foreach (var (line, entity, wanted) in quotas.Concat(undeclared.Select(entity => new DeclaredQuota(Problems.NoLine, entity, none))))
        {
            var current = existing.GetValueOrDefault(entity, none);
            var values = wanted
                .Keys.Union(prunes ? current.Keys : [])
                .Where(key => Find(wanted, key) != Find(current, key))
                .Order(StringComparer.Ordinal)
                .ToDictionary(key => key, key => Find(wanted, key));
            var changes = values.Select(pair =>
                Change.ForSetting("quota", $"{entity}", pair.Key, Format(Find(current, pair.Key)), Format(pair.Value))
            );
            plan.Add(
                new(wanted.Count > 0 ? Phase.Quotas : Phase.Deletions, line, [.. changes], () =>
                    admin.Quotas.SetAsync(entity, values, cancellationToken)
                )
                {
                    ValidateAsync = () => admin.Quotas.SetAsync(entity, values, validateOnly: true, cancellationToken),
                }
            );
        }
    }

    private static double? Find(IReadOnlyDictionary<string, double> values, string key) =>
        values.TryGetValue(key, out var value) ? value : null;

    private static string? Format(double? value) => value?.ToString(CultureInfo.InvariantCulture);
}
