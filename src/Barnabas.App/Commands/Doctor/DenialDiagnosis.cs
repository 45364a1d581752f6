using Barnabas.App.Commands.Declarations;
using Barnabas.App.Commands.Security;
using Barnabas.Client;
using Barnabas.Operations.Diagnosis;
using Barnabas.Operations.Text;

namespace Barnabas.App.Commands.Doctor;

/// <summary>Finds denials that match nothing. Unlike a mistake in a grant, no client reports them. Stateless.</summary>
internal static class DenialDiagnosis
{
    public const string About = "acls";

    public static async Task<List<Finding>> RunAsync(Admin admin, CancellationToken cancellationToken) =>
        [
            .. from acl in await ClusterReader.ListAclsAsync(admin, cancellationToken).ConfigureAwait(false) ?? []
            let reason = acl.IsDenial ? AclText.FindIneffectiveReason(acl, allowsCommas: true) : null
            where reason is not null
            select new Finding(
                About,
                $"the denial of {acl.Operation} on '{AclSyntax.FormatResource(acl)}' for '{acl.Principal}' matches nothing: {reason}. "
                    + "Add a correct ACL, and remove this one with 'barnabas acl remove'"
            ),
        ];
}
