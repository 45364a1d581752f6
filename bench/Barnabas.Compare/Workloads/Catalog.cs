using Barnabas.Compare.Workloads.Encoded;
using Barnabas.Compare.Workloads.Ordinary;
using Barnabas.Compare.Workloads.Outages;

namespace Barnabas.Compare.Workloads;

/// <summary>The workloads, in the order in which they run. bench/README.md describes them. Immutable.</summary>
internal static class Catalog
{
    public static IReadOnlyList<Section> Sections { get; } =
    [
        .. OrdinaryCatalog.Sections,
        new(Section.Features, "start", [new StartWorkload("start", "Start with an empty directory")]),
        .. EncodedCatalog.Sections,
        .. FeatureCatalog.Sections,
        .. OutageCatalog.Sections,
        new(Section.Endurance, Saturation.Name, [new SaturationWorkload()]),
    ];

    public static IReadOnlyList<Workload> All { get; } = [.. Sections.SelectMany(section => section.Workloads)];

    public static Section GetSection(Workload workload) => Sections.Single(section => section.Workloads.Contains(workload));

    /// <summary>Returns the workloads that have one of the names, or whose section or suite has.</summary>
    public static Workload[] Select(params string[] names) =>
        [
            .. from section in Sections
            from workload in section.Workloads
            where names.Intersect(["all", section.Suite, section.Name, workload.Name]).Any()
            select workload,
        ];
}
