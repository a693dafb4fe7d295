using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Compatibility.Tests.Killed;

internal sealed record Shoot(string[] Names);
internal sealed record Upload(string Destination, string Account, string Name);

internal sealed class FilmState : ProcessState
{
    public List<string> Results { get; } = [];
}

internal sealed class SceneState : ProcessState;

internal sealed class PreviewState : ProcessState
{
    public string[] Names { get; set; } = [];
    public List<string> Results { get; } = [];
}

internal sealed class VideoState
{
    public List<string> Results { get; } = [];
}

/// <summary>Runs a child for each item of a durable list, two at a time.</summary>
internal sealed class Film : Process<FilmState>
{
    private DurableList<Render> Scenes => ListOf<Render>("scenes");

    public void Handle(Shoot shoot)
    {
        Array.ForEach(shoot.Names, name => Scenes.Add(new Render(name)));
        MoveTo(Shooting);
    }

    private Step Shooting() => RunAll<Scene>(Scenes, then: Shot, each: Keep, atOnce: 2);

    private void Keep(Answer<Render, string> scene) => State.Results.Add($"{scene.Reply}{scene.Failure}");

    private Step Shot() => End();
}

internal sealed class Scene : Process<SceneState>
{
    private Step Start(Render render) => Call(Provider.Logged, render, then: Rendered);

    private Step Rendered(Answer<Render, string> clip) => EndWith($"{clip.Reply}{clip.Failure}");
}

/// <summary>Waits for several calls, of which two run at a time.</summary>
internal sealed class Preview : Process<PreviewState>
{
    public void Handle(Shoot shoot)
    {
        State.Names = shoot.Names;
        MoveTo(Shooting);
    }

    private Step Shooting() =>
        CallAll(Provider.Logged, State.Names.Select(name => new Render(name)), then: Shot, atOnce: 2);

    private Step Shot(Answers<Render, string> clips)
    {
        State.Results.AddRange(clips.Select(clip => $"{clip.Reply}{clip.Failure}"));
        return End();
    }
}

internal sealed class Video : Entity<VideoState>
{
    public void Handle(Upload upload) =>
        Call(upload.Destination, new Render(upload.Name),
            new CallOptions { LimitKey = upload.Account, IsUnordered = true });

    public void Handle(Answer<Render, string> answer) =>
        State.Results.Add(answer.IsInDoubt ? "in doubt" : $"{answer.Reply}{answer.Failure}");
}

/// <summary>The scene of children and long calls.</summary>
internal static class Studio
{
    public static void Register(StateMachineRegistry machines)
    {
        machines.AddEntity<Film>("film");
        machines.AddEntity<Scene>("scene");
        machines.AddEntity<Preview>("preview");
        machines.AddEntity<Video>("video");
    }

    public static async Task BeginAsync(EntityClient entities, Provider provider)
    {
        await entities.Get<Film>("epic").AskAsync(new Shoot(["quick-1", "slow-2", "quick-3", "slow-4", "quick-5"]));
        await entities.Get<Preview>("trailer").AskAsync(new Shoot(["quick-6", "slow-7", "slow-8", "quick-9"]));
        await UploadAsync(Provider.Logged, "acme", "later");
        await UploadAsync(Provider.Once, "acme", "slow-once");
        await UploadAsync(Provider.Limited, "acme", "slow-limited");
        await EntityContents.UntilAsync(() => Task.FromResult(provider.Checkpoints.Count == 7));

        // The first of these waits for the place of its key.
        await UploadAsync(Provider.Limited, "acme", "quick-waiting");
        await UploadAsync(Provider.Limited, "initech", "quick-other");
        await ResultOfAsync(entities, "quick-other");

        Task UploadAsync(string destination, string account, string name) =>
            entities.Get<Video>(name).AskAsync(new Upload(destination, account, name));
    }

    public static async Task<string> ResultOfAsync(EntityClient entities, string video)
    {
        await EntityContents.UntilAsync(
            async () => (await entities.States<VideoState>().GetAsync(video))?.Results.Count > 0);
        return (await entities.States<VideoState>().GetAsync(video))!.Results.Single();
    }
}
