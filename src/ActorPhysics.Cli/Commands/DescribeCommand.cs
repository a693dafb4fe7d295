using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Configuration;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli.Commands;

/// <summary>Prints a group's design card, as its running replicas answer it. It needs no quorum.</summary>
internal static class DescribeCommand
{
    private const int MaxNamesListed = 20;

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
            NodeStatus[] answers = await AskAsync(client, only: default, cancellation);
            GroupView[] all = [.. GroupView.AllOf(answers).OrderBy(group => group.Id)];
            GroupView[] shards = [.. all.Where(group => SpaceOf(group) == name && group.Newest.Group.Ownership is not { Owned: null })];
            Card[] causal = [.. answers.SelectMany(status => (status.Evidence?.Causal ?? []).Select(space => new Card(status.Node, space.Group, space.Name, space.Design)))];
            GroupView? named = all.FirstOrDefault(group => name == $"{group.Id.Value}") ?? all.FirstOrDefault(group => name == group.Name)
                ?? all.FirstOrDefault(group => shards is [] && !causal.Any(card => card.Name == name) && name == group.Id.ToString());
            GroupView? chosen = named ?? shards.FirstOrDefault();
            Card[] cards = chosen is null ? [.. causal.Where(card => card.Name == name || name == $"{card.Group.Value}")] : await CardsOfAsync(client, chosen, cancellation);
            if (cards.Length == 0)
            {
                IEnumerable<string> known = all.Select(group => SpaceOf(group) ?? group.Name).Union(causal.Select(card => card.Name)).Take(MaxNamesListed);
                throw new InvalidDataException(chosen is null
                    ? $"no node that answers hosts a group or space '{name}'; they have {string.Join(", ", known)}"
                    : $"no replica of '{name}' can describe it: they are starting, stopped, witnesses, or of an older release");
            }

            string subject = chosen is null ? $"Causal space '{cards[0].Name}'"
                : $"Group {chosen.Id.Value} '{chosen.Name}'{(named is null ? $", one of the {shards.Length} reachable shard(s) of space '{name}'" : "")}";
            Action<string, Card[]> print = parsed.GetValue(json) ? PrintJson : PrintText;
            print(subject, cards);
            return ExitCodes.Done;
        });
        return command;
    }

    private static async Task<NodeStatus[]> AskAsync(ActorPhysicsClient client, GroupId only, CancellationToken cancellation) =>
        HealthCommand.AnswersIn(await client.SurveyAsync(new StatusOperation { WithEvidence = true, WithDesign = true }, only, patience: null, cancellation));

    /// <summary>The leader's card comes first.</summary>
    private static async Task<Card[]> CardsOfAsync(ActorPhysicsClient client, GroupView group, CancellationToken cancellation) =>
    [
        .. (await AskAsync(client, group.Id, cancellation)).SelectMany(LocalReplica.AllOf)
            .Where(replica => replica is { Group.Design: not null, Status.Role: not ReplicaRole.Witness })
            .OrderBy(replica => replica.Status.Node != group.Newest.Status.Node)
            .Select(replica => new Card(replica.Status.Node, group.Id, group.Name, replica.Group.Design!, replica)),
    ];

    // The config group names a shard's group "space/shard".
    private static string? SpaceOf(GroupView group) => group.Name.LastIndexOf('/') is > 0 and var slash ? group.Name[..slash] : null;

    private static IEnumerable<Card> Differing(Card[] cards, DesignPoint point) => cards.Where(card => card[point] != cards[0][point]);

    private static void PrintJson(string subject, Card[] cards) => JsonText.Print(new JsonObject
    {
        ["subject"] = subject,
        ["group"] = cards[0].Group.Value,
        ["name"] = cards[0].Name,
        ["node"] = cards[0].Node.Value,
        ["points"] = JsonText.ArrayOf(DesignPoint.All, point => new JsonObject
        {
            ["number"] = point.Number,
            ["name"] = point.Name,
            ["answer"] = cards[0].WithFigures(point),
            ["differences"] = JsonText.ArrayOf(Differing(cards, point), card => new JsonObject { ["node"] = card.Node.Value, ["answer"] = card[point] }),
        }),
    });

    private static void PrintText(string subject, Card[] cards)
    {
        Console.WriteLine($"{subject}, as {cards[0].Node} runs it.");
        foreach (DesignPoint point in DesignPoint.All)
        {
            Console.WriteLine($"\n{point.Number}. {point.Name}\n   {cards[0].WithFigures(point).Replace(". ", ".\n   ", StringComparison.Ordinal)}");
            foreach (Card card in Differing(cards, point))
            {
                Console.WriteLine($"   Differs on {card.Node}: {card[point]}");
            }
        }
    }

    /// <summary>One node's answers. A causal space has no <paramref name="Replica"/>.</summary>
    private sealed record Card(NodeId Node, GroupId Group, string Name, IReadOnlyList<string> Answers, LocalReplica? Replica = null)
    {
        public string this[DesignPoint point] => Answers.ElementAtOrDefault(point.Number - 1) ?? "No answer.";

        // The figures move all the time, so they are no part of the answers that are compared.
        public string WithFigures(DesignPoint point) => this[point] + (Replica is not { Group: var group, Status: var at } ? ""
            : point == DesignPoint.Authority && group is { Assignment: { Version: > 0 } assignment, Configuration: { } members } ? $" Now: {AssignmentText.Of(assignment, members)}."
            : point == DesignPoint.Authority ? $" Now: epoch {group.LeaderEpoch.Value}, {(Replica.KnowsLeader ? $"leader {group.LeaderNode}" : "no leader")}."
            : point == DesignPoint.Boundaries ? $" Now: T {at.TrimmedThrough}, A {at.Applied}, C {at.Committed}, D {at.Durable}, E {at.Appended}."
            : "");
    }
}
