using Barnabas.Cluster.Groups.Records;

namespace Barnabas.Cluster.Groups.Members;

/// <summary>A member that is stored as two records: its metadata and its current assignment.</summary>
internal interface IRecordedMember<in TMember>
{
    bool HasSameMetadataAs(TMember other);

    bool HasSameAssignmentAs(TMember other);

    GroupRecord CreateMetadataRecord(string groupId);

    GroupRecord CreateAssignmentRecord(string groupId);
}
