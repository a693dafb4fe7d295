using System.CommandLine;
using ActorPhysics.Cli.Commands;
using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli.Causal;

/// <summary>The commands that only causal spaces have.</summary>
internal static class CausalCommands
{
    private delegate Task<ControlResult> MemberChange(ControlClient control, ParseResult parsed, string space, NodeId node, TimeSpan wait, CancellationToken cancellation);

    public static Command Update()
    {
        var key = new DataArgument("key") { Description = "The key: 1 to 1024 bytes of UTF-8." };
        var type = new Argument<string>("type") { Description = "A built-in type, or one that the nodes have registered." };
        var operation = new DataArgument("operation") { Description = $"{CrdtText.Usage}\na registered type: the update as JSON" };
        var argument = new DataArgument("argument") { Description = "The number, element or value.", Arity = ArgumentArity.ZeroOrOne };
        var level = new Option<string>("--level") { Description = "With causal, also print a session token." };
        (Option<bool> json, var access, var sessions) = (JsonText.Option(), new ClusterAccess(), new SessionOptions());
        var keys = new CausalKeys(access, json);
        (access.Space.Required, access.Space.Description) = (true, "The causal space.");
        var command = new Command("update", "Update a counter, flag, set, register or map in a causal space. Example: actorphysics update likes pncounter increment 5 --space carts")
        {
            key, type, operation, argument, access.Space, keys.Fields, keys.Replicas, level.AcceptOnlyFromAmong("causal"), json,
        };
        sessions.AddTo(command);
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            if (!CrdtText.TryParse(parsed.GetValue(key)!, parsed.GetValue(type)!, parsed.GetValue(operation)!, parsed.GetValue(argument), out CrdtUpdate? update, out string? error))
            {
                throw new ArgumentException(error);
            }

            CausalSession? session = sessions.Open(parsed, parsed.GetValue(level));
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            CausalSpaceClient space = await keys.FindAsync(session is null ? client : client.WithSession(session), parsed, level, cancellation).ConfigureAwait(false)
                ?? throw new RequestRefusedException(ResponseOutcome.Refused, $"there is no causal space '{parsed.GetValue(access.Space)}'; only those take typed updates");
            int code = await keys.UpdateAsync(space, parsed, update, cancellation).ConfigureAwait(false);
            sessions.Close(parsed, session, parsed.GetValue(json) ? null : Console.Out);
            return code;
        });
        return command;
    }

    public static Command AddMember() => ChangeMember(
        new Command("add-member", "Give a node a replica of a causal space. Example: actorphysics spaces add-member carts n4"),
        "added to",
        (control, _, space, node, wait, cancellation) => control.AddCausalMemberAsync(space, node, ControlCommandLine.Progress, wait, cancellation));

    public static Command RemoveMember()
    {
        var force = new Option<bool>("--force") { Description = "Do not wait for the member. Updates that only it has stay on its disk until it is added again." };
        return ChangeMember(
            new Command("remove-member", "Remove a member of a causal space once it has passed its updates on. Example: actorphysics spaces remove-member carts n3") { force },
            "removed from",
            (control, parsed, space, node, wait, cancellation) =>
                control.RemoveCausalMemberAsync(space, node, parsed.GetValue(force), ControlCommandLine.Progress, wait, cancellation));
    }

    /// <summary>For a dry run.</summary>
    public static async Task<bool> ExistsAsync(ControlClient control, string space, CancellationToken cancellation) =>
        (await control.SpacesAsync(cancellation).ConfigureAwait(false)).Any(each => each.Settings.Name == space && each.Settings.Mode == SpaceMode.Causal);

    private static Command ChangeMember(Command command, string verb, MemberChange change)
    {
        var space = new Argument<string>("space") { Description = "The causal space." };
        var node = new Argument<string>("node") { Description = "A node's number or name." };
        var line = new ControlCommandLine();
        command.Add(space);
        command.Add(node);
        line.ThatChanges(command).SetAction((parsed, cancellation) =>
        {
            string name = parsed.GetValue(space)!;
            return line.ChangeAsync(
                parsed,
                async control => await ExistsAsync(control, name, cancellation).ConfigureAwait(false)
                    ? $"{await NodeAsync(control).ConfigureAwait(false)} would be {verb} '{name}'"
                    : throw new ArgumentException($"there is no causal space '{name}'"),
                async (control, _) => await change(control, parsed, name, await NodeAsync(control).ConfigureAwait(false), line.WaitOf(parsed), cancellation).ConfigureAwait(false),
                cancellation);

            async Task<NodeId> NodeAsync(ControlClient control) => (await ControlCommandLine.NodeOfAsync(control, parsed.GetValue(node)!, cancellation).ConfigureAwait(false)).Node;
        });
        return command;
    }
}
