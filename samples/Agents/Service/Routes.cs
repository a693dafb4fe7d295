using Microsoft.AspNetCore.Routing;

namespace ActorPhysics.Samples.Agents;

public sealed record Upload(string Text, byte[]? Image = null, string ImageType = "image/png");

public sealed record Interruption(string? Draft);

public sealed record DocumentView(string? Step, string? Failure, string? Summary);

public static class Routes
{
    public static WebApplication MapAgents(this WebApplication app)
    {
        // The sample has no sign-in.
        app.UseActorPhysics().MapActorPhysicsDashboard().AllowAnonymous().ShowEntitiesTo(LocalViewers.Policy);
        app.MapGet("/", () => Resource("index.html", "text/html"));
        app.MapGet("/chat.js", () => Resource("chat.js", "text/javascript"));

        // A real service takes the tenant from the signed-in user.
        RouteGroupBuilder tenant = app.MapGroup("/tenants/{tenant:alpha}").AddEndpointFilter(async (context, next) =>
        {
            using IDisposable scope = RequestValues.Set("tenant", (string?)context.HttpContext.GetRouteValue("tenant"));
            return await next(context);
        });
        MapChat(tenant.MapGroup("/chats/{name}"));
        MapDocuments(tenant.MapGroup("/documents"));
        return app;
    }

    private static void MapChat(RouteGroupBuilder chat)
    {
        chat.MapPost("/messages", async (string name, Upload upload, EntityClient entities, FileStore files, HttpContext http) =>
        {
            AIContent[] images = upload.Image is null ? [] : [new DataContent(upload.Image, upload.ImageType)];
            var message = new ChatMessage(ChatRole.User, [new TextContent(upload.Text), .. images]);
            await entities.Get<Chat>(IdOf(name)).AskAsync(new AddMessage(await files.StoreIfLargeAsync(message)), http);
        });
        chat.MapPost("/review", (string name, Review review, EntityClient entities, HttpContext http) =>
            entities.Get<Chat>(IdOf(name)).AskAsync(review, http));
        chat.MapPost(
            "/cancel",
            async (string name, Interruption? body, EntityClient entities, FileStore files, HttpContext http) =>
            {
                ChatMessage? draft = body?.Draft is { Length: > 0 } text
                    ? await files.StoreIfLargeAsync(new ChatMessage(ChatRole.Assistant, text))
                    : null;
                await entities.Get<Chat>(IdOf(name)).AskAsync(new Cancel(draft), http);
            });
        chat.MapGet("/", (string name, EntityClient entities) => entities.States<ChatState>().GetAsync(IdOf(name)));
        chat.MapGet("/changes", (string name, EntityClient entities) => entities.States<ChatState>().WatchAsEvents(IdOf(name)));
        chat.MapGet("/tokens", (string name, EntityClient entities) => entities.Get<Chat>(IdOf(name)).ProgressAsEvents());
        chat.MapGet("/messages", (string name, EntityClient entities, FileStore files, uint from = 0) =>
            entities.Get<Chat>(IdOf(name)).ReadListAsync<ChatMessage>("history", from).Select(files.LoadAsync));
    }

    private static void MapDocuments(RouteGroupBuilder documents)
    {
        documents.MapPost("/", async (Upload upload, EntityClient entities, FileStore files, HttpContext http) =>
        {
            string name = http.RepeatableId().ToString();
            EntityRef document = entities.Get<Document>(IdOf(name));
            var passages = upload.Text.Split("\n\n", StringSplitOptions.RemoveEmptyEntries).Select(text => new ChatMessage(ChatRole.User, text));
            foreach (ChatMessage[] dozen in passages.Chunk(12)) // Plumbing: a dozen always fit into a request.
            {
                await document.AskAsync(new AddPassages(await Task.WhenAll(dozen.Select(files.StoreIfLargeAsync))), http); // Plumbing
            }

            await document.AskAsync(new SummarizeDocument(), http);
            return name;
        });
        documents.MapPost("/{name}/cancel", (string name, EntityClient entities) => entities.Get<Document>(IdOf(name)).AskAsync(new Cancel()));
        documents.MapGet("/{name}", async (string name, EntityClient entities, FileStore files, CancellationToken cancellation) =>
        {
            DocumentState? state = await entities.States<DocumentState>().GetAsync(IdOf(name), cancellation);
            ChatMessage? summary = state?.Summary is null ? null : await files.LoadAsync(state.Summary, cancellation); // Plumbing
            return state is null ? Results.NotFound() : Results.Ok(new DocumentView(state.Step, state.Failure, summary?.Text));
        });
    }

    private static string IdOf(string name) => $"{RequestValues.Get("tenant")}:{name}";

    private static IResult Resource(string name, string type) => Results.Stream(typeof(Routes).Assembly.GetManifestResourceStream(name)!, type);
}
