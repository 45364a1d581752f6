using Barnabas.Client;
using Barnabas.WebConsole.Hosting;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Changes;

/// <summary>Leads every change through its form, its review and its execution. Only a POST request executes. Stateless.</summary>
internal static class ChangeFlow
{
    public const string ReviewedField = "reviewed";

    private const string ExecuteField = "execute",
        NameField = "confirmation";

    public static async Task RunAsync(Visit visit, Route.Form route)
    {
        if (visit.Options.IsReadOnly)
        {
            throw new PageException(StatusCodes.Status403Forbidden, "This console is read-only, so it rejects every change.");
        }

        var change = await route.CreateAsync(visit);
        var fields = change.Fields.Select(field => Fill(visit, field)).ToList();
        var status = StatusCodes.Status200OK;
        var failure = default(Notice);
        var plan = default(ChangePlan);
        try
        {
            plan = visit.Form is not null || fields.Count == 0 ? await change.PlanAsync() : null;
            if (plan is not null && visit.Form is { } form && (!change.IsReviewed || form.ContainsKey(ExecuteField)))
            {
                await (
                    plan.ConfirmedName is { } name && form[NameField] != name
                        ? throw new ArgumentException($"Type {name} to confirm.")
                        : ExecuteAsync(visit, change, plan)
                );
                return;
            }
        }
        catch (Exception error) when (error is PageException or BarnabasException or ArgumentException)
        {
            var explained = visit.Explain(error, change.Permission);
            status = explained.Status;
            failure = new Notice(Tone.Danger, "The change was not applied", explained.Message);
        }

        var input =
            fields.Count == 0
                ? null
                : new Form(visit.Link(), change.IsReviewed ? "Review" : change.Title, fields)
                {
                    IsPost = true,
                    Introduction = change.Introduction,
                    Tone = plan is null || !change.IsReviewed ? Tone.Accent : Tone.None,
                    Links = plan is null || !change.IsReviewed ? [change.Parent with { Text = "Cancel" }] : [],
                };
        var loss = plan is { StateWarnings: [_, ..] warnings }
            ? new Notice(Tone.Danger, "This change destroys state") { Items = warnings }
            : null;
        Block?[] review = plan is null || !change.IsReviewed ? [] : [loss, plan.Details, CreateConfirmation(visit, change, plan, fields)];
        await PageWriter.SendAsync(
            visit,
            route.Section,
            new Page(change.Title, [failure, input, .. review])
            {
                Parent = change.Parent,
                RefreshSeconds = 0,
                Status = status,
            }
        );
    }

    private static Field Fill(Visit visit, Field field) =>
        field.Kind == FieldKind.Password
            ? field
            : field with
            {
                Value = visit.Form is null ? field.Value ?? visit.Get(field.Name) : visit.Get(field.Name),
            };

    private static Form CreateConfirmation(Visit visit, Change change, ChangePlan plan, List<Field> fields) =>
        new(
            visit.Link(),
            change.Title,
            [
                .. fields.Select(field => Field.Hidden(field.Name, field.Value)),
                Field.Hidden(ExecuteField, "1"),
                Field.Hidden(ReviewedField, plan.Reviewed),
                .. plan.ConfirmedName is null
                    ? []
                    : (Field[])[new(NameField, $"Type {plan.ConfirmedName} to confirm") { IsRequired = true }],
            ]
        )
        {
            IsPost = true,
            Tone = plan.Warning is null ? Tone.Accent : Tone.Danger,
            Introduction = plan.Warning,
            Command = plan.Command,
            Links = [change.Parent with { Text = "Cancel" }],
        };

    private static async Task ExecuteAsync(Visit visit, Change change, ChangePlan plan)
    {
        var url = change.Parent.Url;
        var notice = default(Notice);
        try
        {
            var result = await plan.ExecuteAsync();
            url = result.Url ?? url;
            notice = new Notice(Tone.Good, result.Message);
        }
        catch (BarnabasException error) when (visit.Explain(error).Status == StatusCodes.Status504GatewayTimeout)
        {
            // A form would invite the visitor to repeat a change that the cluster may have applied.
            notice = new Notice(
                Tone.Warning,
                "The outcome is unknown",
                $"The cluster may still apply the change. Check its state before you repeat it. {error.Message}"
            );
        }
        finally
        {
            visit.Visitor.Cache.Clear();
        }

        var id = visit.Visitor.Outcomes.Add(notice with { Command = plan.Command });
        visit.Http.Response.StatusCode = StatusCodes.Status303SeeOther;
        visit.Http.Response.Headers.Location = $"{url}{(url.Contains('?') ? '&' : '?')}{ChangeOutcomes.Parameter}={id}";
    }
}
