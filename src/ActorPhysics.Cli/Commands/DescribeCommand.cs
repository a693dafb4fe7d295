using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli.Commands;

/// <summary>Prints a group's design card, as its running replicas answer it. It needs no quorum.</summary>
internal static class DescribeCommand
{
    public static Command Create()
    {
        var target = new Argument<string>("group") { Description = "A group's number or name, or a space's name." };
        var json = new Option<bool>("--json") { Description = "Print JSON." };
        var access = new ClusterAccess();
        var command = new Command("describe", "Answer the sixteen design points for a group or space from its live configuration. Example: actorphysics describe 1") { target, json };
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
            string name = parsed.GetValue(target)!;
            GroupView[] all = [.. GroupView.AllOf(HealthCommand.AnswersIn(await client.StatusAsync(cancellation: cancellation))).OrderBy(group => group.Id)];
            GroupView[] shards = [.. all.Where(group => SpaceOf(group) == name && group.Newest.Group.Ownership is not { Owned: null })];
            GroupView? named = all.FirstOrDefault(group => name == $"{group.Id.Value}") ?? all.FirstOrDefault(group => name == group.Name || name == group.Id.ToString());
            GroupView chosen = named ?? shards.FirstOrDefault() ?? throw new InvalidDataException(
                $"no node that answers hosts a group or space '{name}'; they have {string.Join(", ", all.Select(group => SpaceOf(group) ?? group.Name).Distinct().Take(20))}");

            List<NodeReport> reports = await client.SurveyAsync(new StatusOperation { WithDesign = true }, chosen.Id, patience: null, cancellation);
            LocalReplica[] cards =
            [
                .. HealthCommand.AnswersIn(reports).SelectMany(LocalReplica.AllOf)
                    .Where(replica => replica.Group.Design.Length >= DesignPoint.All.Length && replica.Status.Role != ReplicaRole.Witness)
                    .OrderBy(replica => replica.Status.Node != chosen.Newest.Status.Node),
            ];
            if (cards.Length == 0)
            {
                throw new InvalidDataException($"no replica of '{name}' can describe it: they are starting, stopped, witnesses, or of an older release");
            }

            Print(cards, named is null ? name : null, shards.Length, parsed.GetValue(json));
            return ExitCodes.Done;
        });
        return command;
    }

    // The config group names a shard's group "space/shard".
    private static string? SpaceOf(GroupView group) => group.Name.LastIndexOf('/') is > 0 and var slash ? group.Name[..slash] : null;

    private static void Print(LocalReplica[] cards, string? space, int shards, bool asJson)
    {
        LocalReplica first = cards[0];
        IEnumerable<LocalReplica> Differing(DesignPoint point) => cards.Where(card => AnswerOf(card, point) != AnswerOf(first, point));

        if (asJson)
        {
            JsonText.Print(new JsonObject
            {
                ["space"] = space,
                ["shards"] = space is null ? null : shards,
                ["group"] = first.Group.Group.Value,
                ["name"] = first.Group.Name,
                ["node"] = first.Status.Node.Value,
                ["points"] = JsonText.ArrayOf(DesignPoint.All, point => new JsonObject
                {
                    ["number"] = point.Number,
                    ["name"] = point.Name,
                    ["answer"] = AnswerOf(first, point) + FiguresOf(first, point),
                    ["differences"] = JsonText.ArrayOf(Differing(point), card => new JsonObject { ["node"] = card.Status.Node.Value, ["answer"] = AnswerOf(card, point) }),
                }),
            });
            return;
        }

        Console.WriteLine($"{(space is null ? "Group" : $"Space '{space}' has {shards} shard(s) on the nodes that answer. This is its group")} {first.Group.Group.Value} '{first.Group.Name}', as {first.Status.Node} runs it.");
        foreach (DesignPoint point in DesignPoint.All)
        {
            Console.WriteLine($"\n{point.Number}. {point.Name}");
            Console.WriteLine($"   {(AnswerOf(first, point) + FiguresOf(first, point)).Replace(". ", ".\n   ", StringComparison.Ordinal)}");
            foreach (LocalReplica card in Differing(point))
            {
                Console.WriteLine($"   Differs on {card.Status.Node}: {AnswerOf(card, point)}");
            }
        }
    }

    private static string AnswerOf(LocalReplica card, DesignPoint point) => card.Group.Design[point.Number - 1];

    // These move all the time, so they are no part of the answers that are compared.
    private static string FiguresOf(LocalReplica card, DesignPoint point) =>
        point == DesignPoint.Authority ? $" Now: epoch {card.Group.LeaderEpoch.Value}, {(card.KnowsLeader ? $"leader {card.Group.LeaderNode}" : "no leader")}."
        : point == DesignPoint.Boundaries && card.Status is var at ? $" Now: T {at.TrimmedThrough}, A {at.Applied}, C {at.Committed}, D {at.Durable}, E {at.Appended}."
        : "";
}
